package layout_test

import (
	"go/parser"
	"go/token"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// groups lists the directories of internal/ from top to bottom.
var groups = []string{"serve", "entities", "store", "node", "paxos", "base"}

// layers lists the production packages from top to bottom. A directory that is not listed belongs
// to the nearest listed directory above it.
var layers = slices.Concat(
	within("cmd/node", ".", "internal/backup", "internal/salvage", "internal/restore", "internal/archive",
		"internal/resize", "internal/remote", "probe", "client"),
	[]string{"app", "sup", "entity", "."},
	within("actors", ".", "cluster", "proposer", "acceptor", "learner", "monitor"),
	within("internal/serve", "boot", "cleanstop", "web", "web/page", "web/connections", "web/metrics",
		"web/health", "web/budget", "access", "doctor", "request", "report"),
	within("internal/entities", "hosting", "hosting/fenced", "hosting/lifecycle", "hosting/messages",
		"handlerenv", "statemerge"),
	within("internal/store", "coord", "bucket", "bucket/roster", "txn", "readcache", "entitykey", "stopstate"),
	within("internal/node", "driver", "clocks", "tracing", "peers", "disk", "disk/seglog", "disk/packfs",
		"disk/tree", "disk/vfs", "disk/fault", "disk/seal", "codec", "memory"),
	within("internal/paxos", "observer", "lockqueue", "confirm", "watch", "machine", "membership",
		"transfer", "proposer", "acceptor", "ties", "capacity", "."),
	[]string{"discover", "dist", "pauseuntil"},
	within("internal/base", "containers", "cookie", "mtls", "reload", "neterr", "sleep", "progname", "typed",
		"status", "ergoext"),
	[]string{"term"},
	within("internal/base", "termfmt"),
)

func within(parent string, children ...string) (dirs []string) {
	for _, child := range children {
		dirs = append(dirs, path.Join(parent, child))
	}
	return dirs
}

// layerOf returns the position of a directory in layers, or -1.
func layerOf(dir string) int {
	for !slices.Contains(layers, dir) && strings.Contains(dir, "/") {
		dir = path.Dir(dir)
	}
	return slices.Index(layers, dir)
}

// groupOf returns the position in groups of the group that contains a directory, or -1.
func groupOf(dir string) int {
	return slices.IndexFunc(groups, func(g string) bool { return strings.HasPrefix(dir+"/", "internal/"+g+"/") })
}

// In particular, nothing in internal/ imports actors, app, sup or the root package.
func TestImportsPointDown(t *testing.T) {
	for _, file := range productionFiles(t) {
		if path.Base(file) == "doc.go" && len(importsOf(t, file)) == 0 {
			continue // a group has only a comment
		}
		from := layerOf(path.Dir(file))
		require.NotEqual(t, -1, from, "add the package of %s to layers", file)
		for _, i := range importsOf(t, file) {
			if dir, ours := strings.CutPrefix(i+"/", module+"/"); ours && layerOf(path.Clean(dir)) < from {
				t.Errorf("%s imports %s, which is not below it", file, i)
			}
		}
	}
}

// With TestImportsPointDown, this shows that the imports between the groups point down.
func TestLayersFollowGroups(t *testing.T) {
	above := 0
	for _, dir := range layers {
		if strings.HasPrefix(dir, "internal/") {
			require.GreaterOrEqual(t, groupOf(dir), above, "%s is below a package of a lower group", dir)
			above = groupOf(dir)
		}
	}
}

func TestInternalHasOnlyGroupsThatNameTheirPackages(t *testing.T) {
	require.ElementsMatch(t, groups, subdirectories(t, "internal"))
	for _, group := range groups {
		dir := path.Join("internal", group)
		f, err := parser.ParseFile(token.NewFileSet(), path.Join(dir, "doc.go"), nil, parser.ParseComments)
		require.NoError(t, err)
		for _, name := range subdirectories(t, dir) {
			require.Regexp(t, `\b`+name+`\b`, f.Doc.Text(), "the comment in %s/doc.go", dir)
		}
	}
}

func subdirectories(t *testing.T, dir string) (names []string) {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, e := range entries {
		if e.IsDir() && e.Name() != "testdata" {
			names = append(names, e.Name())
		}
	}
	return names
}
