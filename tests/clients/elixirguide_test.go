package clients

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// elixirPages are the tutorial and the pages that continue its project.
var elixirPages = []string{
	"../../clients/elixir/README.md",
	"../../docs/guides/elixir-entities.md",
	"../../docs/guides/elixir-releases.md",
	"../../docs/reference/telemetry.md",
}

// The steps of the guide for Elixir users work as written.
func TestElixirGuideStepsWork(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		_, _, network := erlclient.StartCluster(t)
		g := readGuide(t, elixirPages...)
		dir := o.Dir(t, "../../clients", "../testdata/libcluster")
		run := func(folder, line string) *terminal {
			return open(t, o.Command(dir, network.EPMDPort, "env", "--chdir="+dir+"/"+folder, silenceEnv(network), "sh", "-c", line))
		}

		// The clone is already there, beside the project, and called clients.
		made := run("", strings.Replace(g.take("mix new"), "git clone "+repository+"\n", "", 1))
		require.NoError(t, made.cmd.Wait(), "%s", made.printed())
		o.Install(t, erlclient.MixLibs, dir+"/tick/_build/dev/lib")
		edit := func(file, pattern, text string) {
			before := o.Read(t, dir+"/tick/"+file)
			after := regexp.MustCompile(pattern).ReplaceAllLiteralString(before, text)
			require.NotEqual(t, before, after, "%s: %s", file, pattern)
			o.Write(t, dir+"/tick/"+file, after)
		}
		const deps, children = `(?s)  defp deps do.*?\n  end\n`, `(?s)    children = \[.*?\n    \]\n`
		edit("mix.exs", deps, strings.Replace(g.take("path:"), "../paxoskv/", "../", 1))
		edit("lib/tick/application.ex", children, g.take("children ="))
		g.take("mix paxos_kv.cluster") // TestMixTaskRunsCluster runs it; here the nodes are those of the test

		for _, example := range []string{"private: true},\n", "join:", "paxos_kv.build", "RELEASE_NODE"} {
			g.take(example) // the tests of elixirstore_test.go run these
		}

		// iex would compile too, which can exceed the wait for its prompt on a busy machine.
		compile := func() {
			compiled := run("tick", "nice mix compile")
			require.NoError(t, compiled.cmd.Wait(), "%s", compiled.printed())
		}
		iex := func(folder, line string) *terminal {
			return run(folder, "exec "+strings.Replace(strings.TrimSpace(line), "iex", "iex --cookie "+network.Cookie, 1))
		}
		start := map[string]string{"one": g.take("--name one"), "two": g.take("--name two")}
		compile()
		// It has another name, because EPMD may still list a killed node when the next one starts.
		first := iex("tick", strings.Replace(start["one"], "one@", "first@", 1))
		first.runsElixir(g.takeAll("Client.get(", "watch_prefix", "ttl_ms", "printer", "if_held"))
		first.kill()

		edit("lib/tick/application.ex", children, g.take("children ="))
		const singleton = "{PaxosKV.Client.Singleton"
		edit("lib/tick/application.ex", regexp.QuoteMeta(singleton),
			g.takeAll("name: :accounts", "name: :wallets", "name: :orders", "name: :products")+singleton)
		o.Write(t, dir+"/tick/lib/tick/product.ex", g.take("defmodule Tick.Product"))
		o.Write(t, dir+"/tick/lib/tick/account.ex", g.take("defmodule Tick.Account"))
		o.Write(t, dir+"/tick/lib/tick/wallet.ex", g.take("defmodule Tick.Wallet"))
		o.Write(t, dir+"/tick/lib/tick/cart.ex", g.take("defmodule Tick.Cart"))
		o.Write(t, dir+"/tick/lib/tick/clock.ex", g.take("defmodule Tick.Clock"))
		compile()
		all := make(map[string]*terminal)
		for _, name := range []string{"one", "two"} {
			all[name] = iex("tick", start[name])
			all[name].enter(":started")
			all[name].reads(":started")
		}
		one, other := ticks(t, all)
		all[other].enter(g.take(":where)"))
		all[other].reads(`:"` + one + "@127.0.0.1\"\n")
		all[other].runsElixir(g.take(":record)") + `{:ok, _} = PaxosKV.Client.get("ticks")` + "\n")
		o.Write(t, dir+"/config.exs", g.take("config_env()"))
		all[other].runsElixir(`[tick: [store: {PaxosKV.Client.Store, private: true}]] = Config.Reader.read!("../config.exs", env: :test)` + "\n")
		all[other].enter(g.take("Account.deposit"))
		all[other].reads("{:ok, 100}\n")
		all[one].kill()
		all[other].reads(other + "@127.0.0.1 ticks: 1")
		all[other].enter(g.take("Account.withdraw"))
		all[other].reads("{:ok, 70}\n")
		all[other].enter(g.take("fire_alarm"))
		all[other].reads("{{:reply, 5, 5}, %{state: 5}}")
		all[other].runsElixir(g.takeAll("fire_message", "cause: true", "Testing.migrate"))
		all[other].runsElixir(`saved = %{state: %{__struct__: Tick.Cart, sum: 30, newer: 1}}
{{:ok, cart}, _} = Entity.Testing.run(saved, fn -> Tick.Cart.init("a") end)
%{__struct__: Tick.Cart, sum: 30, discount: 0, newer: 1} = cart
`)

		all[other].enter(`{:ok, :telemetry} = :compile.file('` + dir + `/clients/erlang/paxos_kv/test/telemetry.erl')` + "\n" + g.take(":telemetry.attach"))
		all[other].reads(":ok")
		all[other].runsElixir(g.takeAll(":tally", "Client.put(:color, :red)", "quorum?", "{PaxosKV.Cluster, "))
		require.Contains(t, all[other].printed(), "put: ok after ")

		// The same project with libcluster, of which the tests have a stand-in.
		depend := strings.Replace(g.take(":libcluster"), "../paxoskv/", "../", 1)
		edit("mix.exs", deps, strings.Replace(depend, `"~> 3.3"`, `path: "../libcluster"`, 1))
		edit("lib/tick/application.ex", children, g.take("Cluster.Supervisor"))
		third := iex("tick", "iex --name three@127.0.0.1 -S mix")
		third.enter("PaxosKV.Client.get(:color)")
		third.reads("{:ok, :red}")
		all[other].kill()
		third.reads("three@127.0.0.1 ticks: 1")

		if depend := g.take("git:"); o.Release == "25" { // the other has no git
			edit("mix.exs", deps, "  defp deps do\n["+strings.Replace(depend, repository, clientsByGit(t), 1)+"]\n  end\n")
			t.Run("from scratch", func(t *testing.T) {
				parts.ClientBuilds.SkipIfOmitted(t)
				got := run("tick", "rm -r _build && nice mix do deps.get, compile")
				require.NoError(t, got.cmd.Wait(), "%s", got.printed())
				require.Contains(t, got.printed(), "Generated tick app")
			})
		}
		g.end()
	})
}

// runsElixir enters expressions into iex, and checks that none of them fails.
func (s *terminal) runsElixir(lines string) {
	s.t.Helper()
	s.enter(lines + "{:examples,:done}")
	s.reads("{:examples, :done}\n")
	require.NotContains(s.t, s.printed(), "**")
}
