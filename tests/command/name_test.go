package command

import (
	"fmt"
	"os/exec"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// runAs runs the program as if a shell had found it under name, and returns all its output.
func runAs(t *testing.T, name, input string, args ...string) string {
	cmd := exec.Command(cluster.Program(t), args...)
	cmd.Args[0], cmd.Stdin = name, strings.NewReader(input)
	cmd.Env = append(parts.Environ(), "HOME="+t.TempDir(), fmt.Sprint("ERL_EPMD_PORT=", ports.One(t)))
	out, _ := cmd.CombinedOutput() // the tests also check the text of errors
	return string(out)
}

func TestCommandPrintsNameByWhichItWasCalled(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"paxoskv", "./node", "/opt/paxoskv/node", "pkv"} {
		help := runAs(t, name, "", "--help")
		require.Contains(t, help, "\n  "+name+" kv get app/mode\n")
		require.Contains(t, help, "\n  "+name+" NUMBER | ")
		require.NotRegexp(t, `(\./node|paxoskv) `, strings.ReplaceAll(help, name, ""))

		failure := runAs(t, name, "", "backup", "keys.json")
		require.Regexp(t, "^"+path.Base(name)+": usage: ", failure)
		require.Contains(t, failure, ": "+name+" backup > keys.json")
		require.Contains(t, failure, `"`+name+` backup --help"`)

		require.Regexp(t, `complete .* `+path.Base(name)+"\n", runAs(t, name, "", "completion", "bash"))
	}
}

func TestShellAcceptsEachNameOfCommand(t *testing.T) {
	t.Parallel()
	out := runAs(t, "pkv", "pkv put a 1\npaxoskv put b 2\n./node put c 3\n./paxoskv put d 4\n", "1", "--size", "1", "--log-level", "error")
	require.Contains(t, out, "{ok,1}\n{ok,2}\n{ok,3}\n{ok,4}\n")

	// The subcommand node keeps its meaning if the program has the same name.
	out = runAs(t, "node", "put a 1 --node 1\nnode a\n", "1", "--size", "1", "--log-level", "error")
	require.Contains(t, out, "{ok,'node1@127.0.0.1'}")
}
