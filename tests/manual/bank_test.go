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

// A bankEdit places a Go block that is not a whole file. The block replaces a match of pattern, and
// is followed by suffix.
type bankEdit struct{ file, pattern, suffix string }

// bankEdits are those of bankGuides, in their order.
var bankEdits = []bankEdit{
	{"main.go", `.*paxoskv.Entities.*\n`, ""},
	{"routes.go", `\treturn mux\n`, "${0}"},
	{"account.go", `(?s)var accounts = .*?\n}\n`, ""},
	{"routes.go", `.*:= book\(.*\n`, ""},
}

// bankCode matches a Go block, and the name of its file if the paragraph before it creates one.
var bankCode = regexp.MustCompile("(?s)(?:Create\\s`(\\w+\\.go)`[^:]*:\n\n)?```go\n(.*?)```")

// bankCurl retries, because the program logs that it serves just before it listens.
const bankCurl = "curl -s --noproxy '*' --retry 3 --retry-connrefused "

// isOfBank reports whether a block compiles only together with the others of bankGuides.
func isOfBank(b block) bool { return slices.Contains(bankGuides, b.page) }

// The service of the entity guides builds from an empty directory, passes its own tests, replies as
// the guides show, stops cleanly, and keeps its state through a restart of all nodes.
func TestBankBehavesAsGuidesDescribe(t *testing.T) {
	parts.Long(t)
	dir := buildBank(t, bankGuides, bankEdits)

	t.Parallel() // after the build, which would delay the nodes of other tests
	free := ports.Free(t, 4)
	localize := strings.NewReplacer(
		":8081", fmt.Sprint(":", free[0]), ":8082", fmt.Sprint(":", free[1]), ":8083", fmt.Sprint(":", free[2]),
		"curl ", bankCurl,
	).Replace
	nodes := startBank(t, dir, free[:3], free[3])
	for _, page := range bankGuides[:3] {
		checkBankReplies(t, dir, localize(bankCommands(t, page, "curl ")))
	}

	require.NoError(t, nodes[0].Signal(syscall.SIGTERM))
	expect.Eventually(t, "the clean stop", func() bool { return !nodes[0].Running() })
	require.True(t, nodes[0].Cmd.ProcessState.Success(), nodes[0].Log())
	read := localize("curl 127.0.0.1:8083/accounts/ann")
	require.Equal(t, "100\n", runBankScript(t, dir, read))

	nodes[1].Kill()
	nodes[2].Kill()
	startBank(t, dir, free[:3], free[3])
	awaitBankReply(t, dir, read, "100\n")
}

// checkBankReplies compares the output of each command with its comment. Where the script sleeps,
// it awaits the next reply instead.
func checkBankReplies(t *testing.T, dir, script string) {
	followsSleep := false
	for line := range strings.Lines(script) {
		command, want, _ := strings.Cut(line, "# ")
		isSleep := strings.HasPrefix(command, "sleep ")
		if followsSleep {
			awaitBankReply(t, dir, command, want)
		} else if !isSleep {
			require.Equal(t, want, runBankScript(t, dir, command), command)
		}
		followsSleep = isSleep
	}
}

func awaitBankReply(t *testing.T, dir, command, want string) {
	expect.Eventually(t, command, func() (bool, any) {
		reply := runBankScript(t, dir, command)
		return reply == want, reply
	})
}

// buildBank follows some of bankGuides, runs their tests, and returns the program's directory.
func buildBank(t *testing.T, guides []string, edits []bankEdit) string {
	parent := t.TempDir()
	const clone = `git() { ln -s "$ROOT" "${2##*/}"; }` + "\n" // links to the tree under test
	runBankScript(t, parent, clone+bankCommands(t, bankGuides[0], "git clone"))
	dir, files := filepath.Join(parent, "bank"), make(map[string]string)
	for _, page := range guides {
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
	env := []string{fmt.Sprint("ERL_EPMD_PORT=", epmdPort), "DIR=" + dir, "HOME=" + dir}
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
