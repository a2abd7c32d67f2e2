//go:build unix

package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The host of docs/guides/elixir-host.md takes an account over from the Go nodes, serves callers in
// both languages, and hands the account back.
func TestElixirHostGuideSharesAccounts(t *testing.T) {
	beam.Need(t, beam.Elixir)
	parts.Long(t)
	page, err := os.ReadFile("../../docs/guides/elixir-host.md")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?s)```elixir\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	require.Len(t, blocks, 4)
	deps, module, children, calls := blocks[0][1], blocks[1][1], blocks[2][1], blocks[3][1]

	network := erlclient.Network(cluster.New(t, cluster.Setup{EPMD: true}))
	network.Cookie = "secret" // as in the program
	require.Contains(t, string(page), "iex --name "+nodeElixir+" --cookie "+network.Cookie+" ")
	program, project := buildGo(t, nil), buildBank(t, deps, module, children)
	startGo(t, network, program, nodeA)
	startGo(t, network, program, nodeB)
	s := &service{t: t, c: startGo(t, network, program, nodeC)}
	require.Equal(t, "100", s.c.do("deposit bob 100"))

	s.elixir = beam.StartElixir(t, otp, nodeElixir, network)
	s.elixir.Eval("Enum.each(Path.wildcard(%q), &Code.prepend_path/1)", project+"/_build/dev/lib/*/ebin")
	s.elixir.Eval("{:ok, _} = Application.ensure_all_started(:bank)")
	beam.AwaitEval(t, s.elixir, "length(PaxosKV.Client.Entity.hosts(:accounts))", "4")
	s.awaitHost("accounts", "bob", nodeElixir)
	require.Equal(t, fmt.Sprintf(":%q", nodeElixir), s.elixir.Eval("%s", calls))
	s.elixir.Eval(`:ok = PaxosKV.Client.Entity.cast(:accounts, "bob", {:charge, 30})`)
	require.Equal(t, "76", s.c.do("deposit bob 1"))
	require.Contains(t, s.c.do("deposit bob 0"), "bad_request")

	s.elixir.Eval(":ok = Application.stop(:bank)")
	require.Equal(t, "76", s.c.do("balance bob"))
}

// buildBank creates and compiles the guide's Mix project, and returns its directory.
func buildBank(t *testing.T, deps, module, children string) string {
	root := otp.Dir(t, "../../clients")
	dir := root + "/bank"
	run := func(line string) {
		out, err := otp.Command(root, 0, "env", "--chdir="+root, "MIX_ENV=dev", "sh", "-c", line).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	replace := func(file, pattern, text string) {
		before := otp.Read(t, dir+file)
		require.Regexp(t, pattern, before)
		otp.Write(t, dir+file, regexp.MustCompile(pattern).ReplaceAllLiteralString(before, text))
	}
	run("mix new bank --sup")
	otp.Install(t, erlclient.MixLibs, dir+"/_build/dev/lib")
	replace("/mix.exs", `(?s)  defp deps do.*?\n  end\n`, strings.Replace(deps, "../paxoskv/", "../", 1))
	replace("/lib/bank/application.ex", `(?s)    children = \[.*?\n    \]\n`, children)
	otp.Write(t, dir+"/lib/bank/account.ex", module)
	run("cd bank && nice mix compile --warnings-as-errors")
	return dir
}
