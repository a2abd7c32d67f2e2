package manual_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// The host of docs/guides/elixir-host.md takes an account over from the Go nodes, serves callers in
// both languages, and hands the account back.
func TestElixirHostGuideSharesAccounts(t *testing.T) {
	beam.Need(t, beam.Elixir)
	parts.Long(t)
	page := pages(t)["docs/guides/elixir-host.md"]
	blocks := regexp.MustCompile("(?s)```elixir\n(.*?)```").FindAllStringSubmatch(page, -1)
	require.Len(t, blocks, 4)
	deps, module, children, calls := blocks[0][1], blocks[1][1], blocks[2][1], blocks[3][1]

	bank, project := buildBank(t, bankGuides[:1], nil), buildElixirHost(t, deps, module, children)

	t.Parallel() // after the builds, which would delay the nodes of other tests
	const name = "d@127.0.0.1"
	free := ports.Free(t, 4)
	network := beam.Network{Cookie: "secret", EPMDPort: uint16(free[3])}
	require.Contains(t, page, "iex --name "+name+" -S mix")
	require.NoError(t, os.WriteFile(bank+"/.erlang.cookie", []byte(network.Cookie), 0o400))
	startBank(t, bank, free[:3], free[3])
	book := func(amount int) string {
		return runBankScript(t, bank, fmt.Sprintf("%s-d amount=%d 127.0.0.1:%d/accounts/bob", bankCurl, amount, free[0]))
	}
	require.Equal(t, "100\n", book(100))

	elixir := beam.StartElixir(t, beam.All()[0], name, network)
	elixir.Eval("Enum.each(Path.wildcard(%q), &Code.prepend_path/1)", project+"/_build/dev/lib/*/ebin")
	elixir.Eval("{:ok, _} = Application.ensure_all_started(:bank)")
	beam.AwaitEval(t, elixir, "length(PaxosKV.Client.Entity.hosts(:accounts))", "4")
	beam.AwaitEval(t, elixir, `with {:ok, pid} <- PaxosKV.Client.Entity.start(:accounts, "bob"), do: node(pid) == node()`, "true")
	require.Equal(t, fmt.Sprintf(":%q", name), elixir.Eval("%s", calls))
	elixir.Eval(`:ok = PaxosKV.Client.Entity.cast(:accounts, "bob", {:book, -30})`)
	require.Equal(t, "76\n", book(1))
	require.Equal(t, "insufficient_funds\n", book(-77))

	// As in Go, a confirmed read creates no account. Some of these ids belong on the Elixir host.
	elixir.Eval(`for id <- 1..40, do: {:ok, {:ok, 0}} = PaxosKV.Client.Entity.call(:accounts, "#{id}", {:balance, nil})`)
	require.Equal(t, `{:ok, ["bob"]}`, elixir.Eval("PaxosKV.Client.Entity.list(:accounts)"))

	elixir.Eval(":ok = Application.stop(:bank)")
	require.Equal(t, "77\n", book(1))
}

// buildElixirHost creates and compiles the guide's Mix project, and returns its directory.
func buildElixirHost(t *testing.T, deps, module, children string) string {
	otp := beam.All()[0] // the oldest installation shares the file system of the test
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
