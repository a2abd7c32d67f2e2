package clients

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// A singleton crashes after each start. Both nodes try, and leave the keys that the doctor counts.
// Their supervisors keep running, and the singleton recovers after the correction.
func checkCrashingSingleton(t *testing.T, a, b *beam.Node) {
	both := []*beam.Node{a, b}
	for _, e := range both {
		e.Eval(`Init(poisoned, fun(Result) -> spawn_link(fun() -> timer:sleep(50), exit(bad_value) end), Result end),
			Root = Supervise(poisoned, Tally(poisoned, permanent)), Keepers = supervisor:which_children(Root), ok`)
	}
	a.Eval(`Failures = fun(Name) ->
		{ok, Keys} = paxos_kv:keys([{prefix, {%s, Name}}, {timeout, 60000}]),
		lists:usort([{Phase, Text} || {_, _, At, Phase} = Key <- Keys, is_integer(At), {ok, Text} <- [paxos_kv:get(Key)]])
	end, ok`, entitykey.SingletonFailureTag)
	for _, e := range both {
		beam.AwaitEval(t, e, "Starts(poisoned) >= 4", "true")
	}
	beam.AwaitEval(t, a, `lists:member({crash, <<"bad_value">>}, Failures(poisoned))`, "true")
	for _, e := range both {
		require.Equal(t, "true", e.Eval("persistent_term:erase({tally, poisoned}), supervisor:which_children(Root) =:= Keepers"))
	}
	beam.AwaitEval(t, a, "Ask(poisoned, count)", "0")
	for _, e := range both {
		e.Eval("gen_server:stop(Root)")
	}
	beam.AwaitEval(t, a, "Failures(poisoned)", "[]")

	a.Eval("{ok, _} = paxos_kv:put({paxos_kv_singleton, blocked}, 1, [{timeout, 60000}]), Supervise(blocked, Tally(blocked, permanent))")
	beam.AwaitEval(t, a, `Failures(blocked) =:= [{start, <<"cannot lock its key: never_free">>}]`, "true")
}

func TestDoctorReportsFailingErlangSingletons(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	c, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "failing", network, nodes...)
	e.Eval("%s", singletonFunctions)
	e.Eval(`Init(mailer, fun(_) -> {stop, no_credentials} end), Supervise(mailer, Tally(mailer, permanent)),
		Init(scheduler, fun(Result) -> spawn_link(fun() -> timer:sleep(50), exit(bad_value) end), Result end),
		Supervise(scheduler, Tally(scheduler, permanent)), ok`)
	want := regexp.MustCompile(`(?s)singleton mailer runs nowhere.*"no_credentials".*the last on failing@.*singleton scheduler keeps crashing.*"bad_value"`)
	expect.Eventually(t, "the doctor reports both", func() (bool, any) {
		findings, _, _ := cluster.Doctor(t, nil, c, c.Cookie(), c.At(1))
		return want.MatchString(strings.Join(findings, "\n")), findings
	})
}
