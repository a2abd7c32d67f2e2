package releases

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// beamProgram is a function of testdata/entity_programs.erl, with its results.
type beamProgram struct {
	name string
	// of05 and of06 are the results with the clients of those releases. A result that depends on
	// scheduling is empty.
	of05, of06 string
	// today is the result with the working tree's client, without further options.
	today string
	// like06 has the host options with which that client gives the result of release 0.6.
	like06 string
}

var beamPrograms = []beamProgram{
	{name: "casts_after_exit_signal", of05: "[1,2,3]", of06: "[]", today: "[1,2,3]"},
	{name: "catch_all_receive", of05: "[1,2,3]", of06: "[]", today: "[1,2,3]"},
	{name: "batch_by_timeout", of06: "false", today: "false"},
	{name: "message_to_self", of05: "[own,1,2,3]", of06: "[1,2,3,own]", today: "[own,1,2,3]", like06: "mailbox => all"},
	{name: "direct_read", of05: "[]", of06: "[1,2,3]", today: "[]", like06: "mailbox => all"},
	{
		name: "queue_length", of05: "[{message_queue_len,0},1,2,3]", of06: "[{message_queue_len,3},1,2,3]",
		today: "[{message_queue_len,0},1,2,3]", like06: "mailbox => all",
	},
	{name: "selective_receive", of05: "[nothing,1,2,3]", of06: "[{took,2},1,3]", today: "[nothing,1,2,3]", like06: "mailbox => selective"},
	{name: "exit_signal_after_receive", of05: "[nothing,1,2,3]", of06: "[{took,2}]", today: "[nothing,1,2,3]", like06: "mailbox => selective"},
}

func TestBEAMProgramsOfReleasesStillWork(t *testing.T) {
	beam.Need(t, beam.Erlang)
	r05, r06 := release.Build(t, release.V05), release.Build(t, release.V06)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	o := beam.All()[0]
	programs := o.Output(t, beam.Build{
		Sources: []string{"testdata/entity_programs.erl", "testdata/scripted_entity.erl"},
		Script:  "erlc -o out *.erl",
	})
	start := func(name string, r release.Release) *beam.Node {
		client := o.Output(t, beam.Client(r.Source+"/clients/erlang/paxos_kv")) + "/paxos_kv/ebin"
		e := beam.StartErlang(t, o, name+"@127.0.0.1", network, "-pa", client, programs,
			"-paxos_kv", "nodes", erlclient.List(nodes), "-kernel", "logger_level", "none")
		e.Eval("{ok, _} = application:ensure_all_started(paxos_kv), ok = paxos_kv:wait_for_quorum(30000)")
		return e
	}
	with05, with06, current := start("with05", r05), start("with06", r06), start("current", release.Current())

	for _, p := range beamPrograms {
		var got, want []string
		check := func(e *beam.Node, options, result string) {
			if result != "" {
				label := fmt.Sprintf("%s #{%s}: ", e.Name, options)
				want = append(want, label+result)
				got = append(got, label+e.Eval("entity_programs:run(%s, #{%s})", p.name, options))
			}
		}
		check(with05, "", p.of05)
		check(with06, "", p.of06)
		check(current, "", p.today)
		if p.like06 != "" {
			check(current, p.like06, p.of06)
		}
		t.Run(p.name, func(t *testing.T) { require.Equal(t, strings.Join(want, "\n"), strings.Join(got, "\n")) })
	}
}
