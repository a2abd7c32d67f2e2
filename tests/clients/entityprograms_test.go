package clients

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

const allStopped = "[stopped,stopped,stopped]"

// entityPrograms has the functions of entity_programs.erl, each with further options for its host
// and its result.
var entityPrograms = []struct{ name, options, want string }{
	{"casts_after_exit_signal", "", "[1,2,3]"},
	{"catch_all_receive", "", "[1,2,3]"},
	{"batch_by_timeout", "", "false"},
	{"message_to_self", "", "[own,1,2,3]"},
	{"message_to_self", "mailbox => all", "[1,2,3,own]"},
	{"direct_read", "", "[]"},
	{"direct_read", "mailbox => all", "[1,2,3]"},
	{"queue_length", "", "[{queued,0},1,2,3]"},
	{"queue_length", "mailbox => all", "[{queued,3},1,2,3]"},
	{"selective_receive", "", "[nothing,1,2,3]"},
	{"selective_receive", "mailbox => selective", "[{took,2},1,3]"},
	{"exit_signal_after_receive", "", "[nothing,1,2,3]"},
	{"exit_signal_after_receive", "mailbox => selective", "[{took,2}]"},
	{"own_receive", "", "[nothing,1,2,3]"},
	{"own_receive_in_child", "", "[nothing,1,2,3]"},
	{"own_receive_in_child", "mailbox => selective", "[{took,2},1,3]"},
	{"idle_worker_in_call", "", "stopped"},
	{"idle_hibernating_worker", "", "stopped"},
	{"idle_job_of_messages", "", "running"},
	{"idle_job_of_messages", "interruptible => true", "stopped"},
	{"move_job_of_messages", "", "running"},
	{"move_job_of_messages", "interruptible => true", "stopped"},
	{"idle_with_ticks", "", allStopped},
	{"move_with_ticks", "", allStopped},
	{"idle_with_slow_ticks", "", "stopped"},
	{"move_with_slow_ticks", "", "stopped"},
	{"idle_with_late_ticks", "", "running"},
	{"idle_with_late_ticks", "interruptible => true", "stopped"},
	{"move_with_late_ticks", "", "running"},
	{"move_with_late_ticks", "interruptible => true", "stopped"},
	{"delete_behind_long_callback", "", "handled"},
	{"delete_behind_long_callback", "deadline => 60000", "dropped"},
	{"forced_delete_behind_long_callback", "", "dropped"},
	{"singleton_outpaces_entity", "", "slowed"},
	{"entity_outpaces_entity", "", "slowed"},
	{"entity_outpaces_entity", "deadline => 60000", "not_slowed"},
	{"awaited_entity_outpaces_entity", "", "not_slowed"},
}

func TestErlangEntitiesGetDocumentedMailboxesStopsAndPacing(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	o := beam.All()[0]
	programs := o.Output(t, beam.Build{
		Sources: []string{
			"../testdata/entity_programs.erl", "../testdata/scripted_entity.erl",
			"../testdata/receiving_entity.erl", "../testdata/ticking_entity.erl",
		},
		Script: "erlc -o out *.erl",
	})
	client := o.Output(t, beam.Client(erlclient.Source)) + "/paxos_kv/ebin"
	start := func(name, peer string) *beam.Node {
		e := beam.StartErlang(t, o, name+"@127.0.0.1", network, "-pa", client, programs, "-peer", peer+"@127.0.0.1",
			"-paxos_kv", "nodes", erlclient.List(nodes), "-kernel", "logger_level", "none")
		e.Eval("{ok, _} = application:ensure_all_started(paxos_kv), ok = paxos_kv:wait_for_quorum(30000)")
		return e
	}
	e := start("first", "second")
	start("second", "first")

	// The programs mostly wait, so they run concurrently.
	for i, p := range entityPrograms {
		e.Eval("Run%d = entity_programs:start(%s, #{%s})", i, p.name, p.options)
	}
	for i, p := range entityPrograms {
		assert.Equal(t, p.want, e.Eval("entity_programs:result(Run%d)", i), "%s with #{%s}", p.name, p.options)
	}
}
