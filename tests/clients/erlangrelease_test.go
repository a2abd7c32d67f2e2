package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// An application with a singleton runs in a release, whose modules are loaded at the start, and
// only those that an application names; and its code can be upgraded while it runs.
func TestErlangSingletonRunsInOTPRelease(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	o := beam.All()[0] // the other has no make
	dir := o.Dir(t, erlclient.Source, "../testdata/my_app.erl")
	// The modules are compiled already, so make only writes the application file that lists them.
	o.Install(t, beam.Client(erlclient.Source), dir)
	out, err := o.Command(dir, 0, "env", "--chdir="+dir, "nice", "sh", "-c",
		"make -C paxos_kv ERLC=true ESCRIPT=true && mkdir -p my/ebin && erlc -o my/ebin my_app.erl && "+
			"erl -noshell -pa my/ebin paxos_kv/ebin -eval 'ok = my_app:release(), halt().'").CombinedOutput()
	require.NoError(t, err, "%s", out)

	e := beam.StartErlang(t, o, "released@127.0.0.1", network, "-boot", dir+"/my", "-mode", "embedded",
		"-paxos_kv", "nodes", erlclient.List(nodes), "-kernel", "logger_level", "none")
	const clock = "is_pid(paxos_kv_singleton:whereis_name(clock))"
	beam.AwaitEval(t, e, clock, "true")
	require.Equal(t, "ok", e.Eval("file:set_cwd(%q)", dir))
	require.Regexp(t, `^{ok,`, e.Eval("my_app:upgrade()"))
	beam.Evals(t, e, [][2]string{
		{clock, "true"},
		{"[Keeper] = [P || {_, P, supervisor, _} <- supervisor:which_children(element(1, application_master:get_child(application_controller:get_master(my))))], " +
			"[proplists:get_value(active, supervisor:count_children(Keeper)), length(supervisor:which_children(Keeper))]", "[1,1]"},
	})
}
