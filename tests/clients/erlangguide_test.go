package clients

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The steps of the guide for Erlang users work as written.
func TestErlangGuideStepsWork(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		_, _, network := erlclient.StartCluster(t)
		g := readGuide(t, "../../clients/erlang/README.md", "../../docs/guides/erlang-entities.md")
		g.take("node local") // TestLocal runs it; here the nodes are those of the test

		dir := erlclient.Build(t, o)
		run := func(line string) *terminal {
			return open(t, o.Command(dir, network.EPMDPort, "env", "--chdir="+dir, silenceEnv(network), "sh", "-c", line))
		}
		if build := strings.TrimPrefix(g.take("make\n"), "cd paxoskv/clients/erlang/paxos_kv\n"); o.Release == "25" { // the other has no make
			t.Run("make", func(t *testing.T) {
				parts.ClientBuilds.SkipIfOmitted(t)
				b := run("rm -r ebin && nice " + build)
				require.NoError(t, b.cmd.Wait(), "%s", b.printed())
				showsDocumentation(t, o, dir)
			})
		}
		o.Write(t, dir+"/tick.erl", g.take("-module(tick)"))

		o.Write(t, dir+"/account.erl", g.take("-module(account)"))
		o.Write(t, dir+"/wallet.erl", g.take("-module(wallet)"))
		o.Write(t, dir+"/product.erl", g.take("-module(product)"))

		start, startClient := g.take("erl -name one"), g.take("{ok, _} = application:ensure_all_started")
		supervise := g.take("tick:start_link()") + g.take("paxos_kv_entity:start_link")
		all := make(map[string]*terminal)
		for _, name := range []string{"one", "two"} {
			all[name] = run("exec " + strings.Replace(strings.TrimSpace(start), "one@127.0.0.1", name+"@127.0.0.1 -setcookie "+network.Cookie, 1))
			if name == "one" {
				all[name].runsErlang(startClient + g.takeAll(":get(", "watch_prefix", "ttl_ms", "printer", "if_held"))
			}
			all[name].enter(supervise)
		}
		one, other := ticks(t, all)
		all[other].enter(g.take("paxos_kv_singleton:send"))
		all[other].reads("'" + one + "@127.0.0.1'\n")
		all[other].enter(g.take("{deposit, 100}"))
		all[other].reads("{ok,100}")
		all[one].kill()
		all[other].reads(other + "@127.0.0.1' ticks: 1")
		all[other].enter(g.take("{withdraw, 30}"))
		all[other].reads("{ok,70}")
		all[other].enter(g.take("fire_alarm"))
		all[other].reads("#{state => 5}")

		all[other].runsErlang(g.takeAll("c(wallet)", "start_link(orders", "c(product)", "testing:migrate", "my_events", "{ok, red} = ", "has_quorum"))

		project, config := g.take("git_subdir"), g.take("[{paxos_kv, [{nodes")
		if o.Release == "25" { // the other has neither git nor rebar3
			t.Run("rebar3", func(t *testing.T) {
				parts.ClientBuilds.SkipIfOmitted(t)
				dependErlang(t, o, project, config)
			})
		}
		g.end()
	})
}

// showsDocumentation checks that h shows the documentation of the client that make has built.
func showsDocumentation(t *testing.T, o beam.OTP, dir string) {
	t.Helper()
	out, err := o.Command(dir, 0, "erl", "-noshell", "-pa", dir+"/ebin",
		"-eval", "c:h(paxos_kv_singleton), c:h(paxos_kv, put, 3), halt().").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "Runs one instance")
	require.Contains(t, string(out), "Stores Value under Key")
}

// runsErlang enters expressions into an Erlang shell, and checks that none of them fails.
func (s *terminal) runsErlang(lines string) {
	s.t.Helper()
	s.enter(lines + "{examples, done}.")
	s.reads("{examples,done}")
	require.NotContains(s.t, s.printed(), "exception")
	require.NotRegexp(s.t, `\* \d+:`, s.printed(), "a syntax error or an unbound variable")
}

// dependErlang builds a rebar3 project that depends on the client in a repository, and
// starts it with its configuration.
func dependErlang(t *testing.T, o beam.OTP, project, config string) {
	t.Helper()
	dir := o.Dir(t)
	o.Write(t, dir+"/rebar.config", strings.ReplaceAll(project, repository, clientsByGit(t)))
	o.Write(t, dir+"/sys.config", config)
	require.NoError(t, os.Mkdir(dir+"/src", 0o755))
	o.Write(t, dir+"/src/my.app.src", `{application, my, [{description, "a program"}, {vsn, "1"}, {applications, [kernel, stdlib, paxos_kv]}]}.`)
	out, err := o.Command(dir, 0, "env", "--chdir="+dir, "sh", "-c", "nice rebar3 compile && exec erl -noshell -config sys -pa $(find _build -name ebin) -eval "+
		`'{ok, Started} = application:ensure_all_started(my), {ok, Docs} = code:get_doc(paxos_kv), io:format("~p ~p ~p~n", [Started, application:get_env(paxos_kv, nodes), element(1, Docs)]), halt().'`).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "[paxos_kv,my] {ok,['node1@127.0.0.1','node2@127.0.0.1']} docs_v1")
}
