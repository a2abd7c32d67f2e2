package manual_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// bankGuides build one program. The first creates it, and the others extend it.
var bankGuides = []string{
	"docs/guides/entities.md",
	"docs/guides/alarms.md",
	"docs/guides/keyed-calls.md",
	"docs/guides/testing.md",
}

// bankEdits place the Go blocks of bankGuides that are not whole files, in their order. Each block
// replaces a match of pattern, and is followed by suffix.
var bankEdits = []struct{ file, pattern, suffix string }{
	{"main.go", `.*paxoskv.Entities.*\n`, ""},
	{"routes.go", `\treturn mux\n`, "${0}"},
	{"account.go", `(?s)var accounts = .*?\n}\n`, ""},
	{"routes.go", `.*:= book\(.*\n`, ""},
}

var (
	// bankCode matches a Go block, and the name of its file if the paragraph before it creates one.
	bankCode = regexp.MustCompile("(?s)(?:Create\\s`(\\w+\\.go)`[^:]*:\n\n)?```go\n(.*?)```")
	// bankReply matches the comment with the output of a curl command.
	bankReply = regexp.MustCompile(`# (.*\n)`)
)

// isOfBank reports whether a block compiles only together with the others of bankGuides.
func isOfBank(b block) bool { return slices.Contains(bankGuides, b.page) }

// The service of the entity guides builds from an empty directory, passes its own tests, replies as
// the guides show, stops cleanly, and keeps its state through a restart of all nodes.
func TestBankBehavesAsGuidesDescribe(t *testing.T) {
	parts.Long(t)
	dir := buildBank(t)

	t.Parallel() // after the build, which would delay the nodes of other tests
	free := ports.Free(t, 4)
	localize := strings.NewReplacer(
		":8081", fmt.Sprint(":", free[0]), ":8082", fmt.Sprint(":", free[1]), ":8083", fmt.Sprint(":", free[2]),
		"curl ", "curl -s --noproxy '*' --retry 3 --retry-connrefused ",
	).Replace
	nodes := startBank(t, dir, free[:3], free[3])
	for _, page := range bankGuides[:3] {
		script, want := bankCommands(t, page, "curl "), ""
		for _, m := range bankReply.FindAllStringSubmatch(script, -1) {
			want += m[1]
		}
		require.Equal(t, want, runBankScript(t, dir, localize(script)), page)
	}

	require.NoError(t, nodes[0].Signal(syscall.SIGTERM))
	expect.Eventually(t, "the clean stop", func() bool { return !nodes[0].Running() })
	require.True(t, nodes[0].Cmd.ProcessState.Success(), nodes[0].Log())
	read := localize("curl 127.0.0.1:8083/accounts/ann")
	require.Equal(t, "100\n", runBankScript(t, dir, read))

	nodes[1].Kill()
	nodes[2].Kill()
	startBank(t, dir, free[:3], free[3])
	expect.Eventually(t, "the saved balance", func() (bool, any) {
		reply := runBankScript(t, dir, read)
		return reply == "100\n", reply
	})
}

// buildBank follows bankGuides, runs their tests, and returns the directory with the program.
func buildBank(t *testing.T) string {
	parent := t.TempDir()
	const clone = `git() { ln -s "$ROOT" "${2##*/}"; }` + "\n" // links to the tree under test
	runBankScript(t, parent, clone+bankCommands(t, bankGuides[0], "git clone"))
	dir, files, edits := filepath.Join(parent, "bank"), make(map[string]string), bankEdits
	for _, page := range bankGuides {
		for _, m := range bankCode.FindAllStringSubmatch(pages(t)[page], -1) {
			file, code := m[1], m[2]
			if file == "" {
				require.NotEmpty(t, edits, "%s has a block without a file:\n%s", page, code)
				edit := edits[0]
				file, edits = edit.file, edits[1:]
				require.Regexp(t, edit.pattern, files[file])
				code = regexp.MustCompile(edit.pattern).ReplaceAllString(files[file], code+edit.suffix)
			}
			files[file] = code
			require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(code), 0o600))
		}
		if page == bankGuides[0] { // the workspace lets the builds reuse the compiled store
			runBankScript(t, dir, `go mod tidy; go work init . "$ROOT"`)
		}
		runBankScript(t, dir, "go list -export") // compiles without linking
	}
	require.Empty(t, edits)
	runBankScript(t, dir, "go test -vet=off; go build -ldflags=-w -o bank")
	return dir
}

// startBank starts the three nodes in dir, and waits until they serve.
func startBank(t *testing.T, dir string, httpPorts []int, epmdPort int) (nodes []*spawn.Process) {
	env := []string{fmt.Sprint("ERL_EPMD_PORT=", epmdPort), "DIR=" + dir}
	for i, port := range httpPorts {
		script := fmt.Sprintf(`cd "$DIR" && exec ./bank %c@127.0.0.1 127.0.0.1:%d`, 'a'+i, port)
		p, err := spawn.Start(spawn.Main(), &spawn.Logs{}, "bash", []string{"-c", script}, env)
		require.NoError(t, err)
		t.Cleanup(p.Kill)
		nodes = append(nodes, p)
	}
	for _, p := range nodes {
		expect.Logged(t, p, "serving on")
	}
	return nodes
}

// bankCommands returns the shell block of a page that starts with a prefix.
func bankCommands(t *testing.T, page, prefix string) string {
	all := blocks(t, "sh")
	i := slices.IndexFunc(all, func(b block) bool { return b.page == page && strings.HasPrefix(b.code, prefix) })
	require.NotEqual(t, -1, i, "%s has no block that starts with %q", page, prefix)
	return all[i].code
}

// runBankScript runs a script in dir, and returns its output. ROOT names the repository.
func runBankScript(t *testing.T, dir, script string) string {
	top, err := filepath.Abs(root)
	require.NoError(t, err)
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "ROOT="+top)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", script, out)
	return string(out)
}
