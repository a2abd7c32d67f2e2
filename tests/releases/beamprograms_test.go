package releases

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// beamProgram is a function of testdata/entity_programs.erl, with its results.
type beamProgram struct {
	name string
	// of05 and of06 are the results with the clients of those releases. A result that depends on
	// scheduling, or needs a later client, is empty.
	of05, of06 string
	// today is the result with the working tree's client, without further options.
	today string
	// like05 and like06 have the host options with which that client gives the result of a release.
	like05, like06 string
}

const allStopped = "[stopped,stopped,stopped]"

var beamPrograms = []beamProgram{
	{name: "casts_after_exit_signal", of05: "[1,2,3]", of06: "[]", today: "[1,2,3]"},
	{name: "catch_all_receive", of05: "[1,2,3]", of06: "[]", today: "[1,2,3]"},
	{name: "batch_by_timeout", of06: "false", today: "false"},
	{name: "message_to_self", of05: "[own,1,2,3]", of06: "[1,2,3,own]", today: "[own,1,2,3]", like06: "mailbox => all"},
	{name: "direct_read", of05: "[]", of06: "[1,2,3]", today: "[]", like06: "mailbox => all"},
	{
		name: "queue_length", of05: "[{queued,0},1,2,3]", of06: "[{queued,3},1,2,3]",
		today: "[{queued,0},1,2,3]", like06: "mailbox => all",
	},
	{name: "selective_receive", of05: "[nothing,1,2,3]", of06: "[{took,2},1,3]", today: "[nothing,1,2,3]", like06: "mailbox => selective"},
	{name: "exit_signal_after_receive", of05: "[nothing,1,2,3]", of06: "[{took,2}]", today: "[nothing,1,2,3]", like06: "mailbox => selective"},
	{name: "own_receive", of05: "[nothing,1,2,3]", of06: "[{took,2},1,3]", today: "[{took,2},1,3]", like05: "mailbox => next"},
	{name: "own_receive_in_child", of05: "[nothing,1,2,3]", of06: "[{took,2},1,3]", today: "[{took,2},1,3]", like05: "mailbox => next"},
	{name: "exit_signal_after_own_receive", of05: "[nothing,1,2,3]", of06: "[{took,2}]", today: "[{took,2}]", like05: "mailbox => next"},
	{name: "idle_worker_in_call", of05: "stopped", of06: "running", today: "stopped"},
	{name: "idle_hibernating_worker", of05: "stopped", of06: "running", today: "stopped"},
	{name: "idle_job_of_messages", of05: "stopped", of06: "running", today: "running", like05: "interruptible => true"},
	{name: "move_job_of_messages", of05: "stopped", of06: "running", today: "running", like05: "interruptible => true"},
	{name: "idle_with_ticks", of05: allStopped, of06: allStopped, today: allStopped},
	{name: "move_with_ticks", of05: allStopped, of06: allStopped, today: allStopped},
	{name: "idle_with_slow_ticks", of05: "stopped", today: "stopped"},
	{name: "move_with_slow_ticks", of05: "stopped", today: "stopped"},
	{name: "idle_with_late_ticks", of05: "stopped", of06: "running", today: "running", like05: "interruptible => true"},
	{name: "move_with_late_ticks", of05: "stopped", of06: "running", today: "running", like05: "interruptible => true"},
	{name: "delete_behind_long_callback", of05: "handled", of06: "dropped", today: "handled", like06: "deadline => 60000"},
	{name: "forced_delete_behind_long_callback", today: "dropped"},
	{name: "singleton_outpaces_entity", of05: "slowed", of06: "not_slowed", today: "slowed"},
	{name: "entity_outpaces_entity", of05: "slowed", of06: "not_slowed", today: "slowed", like06: "deadline => 60000"},
	{name: "awaited_entity_outpaces_entity", of05: "slowed", of06: "not_slowed", today: "not_slowed"},
}

func TestBEAMProgramsOfReleasesStillWork(t *testing.T) {
	beam.Need(t, beam.Erlang)
	r05, r06 := release.Build(t, release.V05), release.Build(t, release.V06)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	o := beam.All()[0]
	programs := o.Output(t, beam.Build{
		Sources: []string{
			"testdata/entity_programs.erl", "testdata/scripted_entity.erl",
			"testdata/receiving_entity.erl", "testdata/ticking_entity.erl",
		},
		Script: "erlc -o out *.erl",
	})
	start := func(name, peer string, r release.Release) *beam.Node {
		client := o.Output(t, beam.Client(r.Source+"/clients/erlang/paxos_kv")) + "/paxos_kv/ebin"
		e := beam.StartErlang(t, o, name+"@127.0.0.1", network, "-pa", client, programs, "-peer", peer+"@127.0.0.1",
			"-paxos_kv", "nodes", erlclient.List(nodes), "-kernel", "logger_level", "none")
		e.Eval("{ok, _} = application:ensure_all_started(paxos_kv), ok = paxos_kv:wait_for_quorum(30000)")
		return e
	}
	with05, with06, current := start("with05", "current", r05), start("with06", "current", r06), start("current", "with06", release.Current())

	// The programs mostly wait, so they run concurrently.
	var runs []beamRun
	for _, p := range beamPrograms {
		runs = append(runs, beamRun{with05, p.name, "", p.of05}, beamRun{with06, p.name, "", p.of06}, beamRun{current, p.name, "", p.today})
		if p.like05 != "" {
			runs = append(runs, beamRun{current, p.name, p.like05, p.of05})
		}
		if p.like06 != "" {
			runs = append(runs, beamRun{current, p.name, p.like06, p.of06})
		}
	}
	runs = slices.DeleteFunc(runs, func(r beamRun) bool { return r.want == "" })
	for i, r := range runs {
		r.node.Eval("Run%d = entity_programs:start(%s, #{%s})", i, r.program, r.options)
	}
	for i, r := range runs {
		assert.Equal(t, r.want, r.node.Eval("entity_programs:result(Run%d)", i), "%s on %s with #{%s}", r.program, r.node.Name, r.options)
	}
}

// beamRun is one run of a program.
type beamRun struct {
	node                   *beam.Node
	program, options, want string
}
