//go:build linux

package planned

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/mutant"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// Every mutant is detected within a limited number of seeds.
func TestPlannedRunDetectsMutants(t *testing.T) {
	parts.Need(t, parts.Erlang)
	suite.Detect(t)
}

func TestBuildMutants(t *testing.T) { suite.Compile(t) }

var suite = mutant.Suite{Mutants: mutants, Args: []string{"-test.run=^TestPlannedOperationsFailNoCall$", "-time=0"}}

// during returns the flags of a run with some operations.
func during(operations string) []string { return []string{"-operations=" + operations} }

func edit(file, old, replacement string) overlay.Edit {
	return overlay.Edit{File: file, Old: old, New: replacement}
}

func editErlang(module, old, replacement string) overlay.Edit {
	return edit("clients/erlang/paxos_kv/src/paxos_kv_"+module+".erl", old, replacement)
}

// evictAtOnce starts a move without waiting until the instance is quiet.
var evictAtOnce = edit("internal/entities/hosting/moves.go", "lifecycle.Misplaced", "lifecycle.Evicted")

const (
	slowStopLog = "		in.after(h.Shutdown, in.logSlowStop)\n"
	lostState   = "state is lost|loses its unsaved state|another node may start them"
	// blockedCast can come first if an instance stops before it is quiet.
	blockedCast = "a call has failed: (cast (back|of the next step|during a flood)|call between kinds)"
)

// Each mutant reverts one rule of a clean stop, of a planned move or of alarms.
var mutants = map[string]mutant.Mutant{
	"a stop that does not finish its requests": {
		[]overlay.Edit{edit("internal/serve/cleanstop/cleanstop.go", "	s.Gate.Close()\n", "	if true {\n		return\n	}\n")},
		during("restart"), "a call has failed: .*(no response|status 504|indeterminate)"},
	"a stopping node that stays ready": {
		[]overlay.Edit{edit("internal/serve/web/health/checks.go", "case phase != stopstate.NotStopping:", "case false:")},
		during("restart"), "passes /readyz while it stops"},
	"waiters that stay on a stopping node": {
		[]overlay.Edit{edit("internal/store/coord/claimqueue.go", "<-s.Gate.Closed()", "<-make(chan struct{})")},
		during("restart"), "a call has failed: waiter|requests are still running"},
	"watches that stay on a stopping node": {
		[]overlay.Edit{edit("internal/store/bucket/watch.go", ", stopping: b.Store().Gate.Closed()}", "}")},
		during("restart"), "a call has failed: watch|requests are still running"},
	"a kind that stops routing before the others have drained": {
		[]overlay.Edit{edit("internal/entities/hosting/registry.go", "bucket.Shared[registry](store).find(kind)", "nil")},
		during("restart"), "a call has failed: call between kinds"},
	"a member that leaves while another node saves": {
		[]overlay.Edit{edit("internal/serve/cleanstop/needs.go", "!v.quorumStays && !v.anyHandingOver", "false")},
		during("outage-go"), lostState},
	"a member that leaves while an Erlang host saves": {
		[]overlay.Edit{edit("internal/serve/cleanstop/needs.go", "v.losesQuorum() && st.hosts.mayDrain(st.handover, st.store)", "false")},
		during("outage-erlang"), lostState},
	"a member that leaves while holders need it": {
		[]overlay.Edit{edit("internal/serve/cleanstop/needs.go", "v.quorumStays && v.holdersDepend", "false")},
		during("cookie"), "holder.was.notified|another node may start them|status 1 of .lock"},
	"a node that does not notify systemd": {
		[]overlay.Edit{edit("cmd/node/serve.go", "	go notifyWhenReady(ctx, n)\n", "")},
		during("restart"), "has not sent READY=1"},
	"a move that drops a backlog": {
		[]overlay.Edit{evictAtOnce, edit("internal/entities/hosting/instance.go", slowStopLog,
			"		in.after(h.Shutdown/2, func() {\n			for in.inbox.pop() != nil {\n			}\n			in.hurry()\n		})\n")},
		during("scale"), "a cast is lost|" + blockedCast},
	"a normal exit that drops casts": {
		[]overlay.Edit{edit("internal/entities/hosting/delivery.go", "in.entity.casts.push(in.inbox.pop())", "in.inbox.pop()")},
		during("token"), "a cast is lost"},
	"a move that ends a callback": {
		[]overlay.Edit{evictAtOnce, edit("internal/entities/hosting/instance.go", slowStopLog, "		in.abandonAfter(h.Shutdown)\n")},
		during("scale"), "two instances overlap|a call has failed: burst|" + blockedCast},
	"an alarm that fires by the local clock": {
		[]overlay.Edit{edit("internal/entities/hosting/alarm.go", "now, _ := h.store.Driver.Clocks.QuorumTime()", "now := time.Now()"),
			edit("internal/entities/hosting/alarm.go", "reached, _, err := h.store.Driver.Clocks.Bounds(in.ctx)", "reached, err := time.Now(), in.ctx.Err()")},
		during("token"), alarms.Early},
	"a postponed alarm that fires at the time of its hint": {
		[]overlay.Edit{edit("internal/entities/hosting/alarm.go", "{At: ms, Wake: saved.Wake,", "{At: saved.At, Wake: saved.Wake,")},
		during("restart"), alarms.Early},
	"a restore that does not mark the index": {
		[]overlay.Edit{edit("cmd/node/internal/restore/entities.go", "range kinds {", "range kinds[:0] {")},
		during("token"), alarms.Lost},

	"an Erlang client that stays on a stopping node": {
		[]overlay.Edit{editErlang("search", "[notify_stop, subscribe]", "[subscribe]"),
			editErlang("retry", "on_reply({error, closed}, Node, R) ->",
				"on_reply({error, closed}, Node, #run{kind = commit} = R) ->\n    on_outcome(unknown, Node, R);\n"+
					"on_reply({error, closed}, Node, R) ->")},
		during("cookie restart"), "on erlang.*: a call has failed: .*indeterminate"},
	"an Erlang kind that is not callable after its host has stopped": {
		[]overlay.Edit{editErlang("entity_route", "    on_located(locate_in_store(R), R);",
			"    _ = locate_in_store(R),\n    {error, not_started};")},
		during("restart"), "a call has failed: call between kinds"},
	"an Erlang move that drops a backlog": {
		[]overlay.Edit{editErlang("entity_slot", "handle_cast(Event, S) when Event =:= misplaced; Event =:= move ->",
			"handle_cast(misplaced, S) ->\n    {ok, _} = timer:apply_after(1000, gen_server, cast, [self(), hurry]),\n"+
				"    handle_cast(move, S);\nhandle_cast(move = Event, S) ->"),
			editErlang("entity_ownership", "start_link(Subject, Casts, ", "start_link(Subject, lists:sublist(Casts, 1), ")},
		during("scale"), "a cast is lost|" + blockedCast},
	"an Erlang exit that drops casts": {
		[]overlay.Edit{editErlang("entity_requests", "paxos_kv_entity_inbox:after_exit(Inbox)",
			"element(2, paxos_kv_entity_inbox:take_casts(paxos_kv_entity_inbox:after_exit(Inbox)))")},
		during("token"), "a cast is lost"},
	"an Erlang move that ends a callback": {
		[]overlay.Edit{editErlang("entity_balancer", "move(Slot, misplaced)", "move(Slot, move)"),
			editErlang("entity_slot", "report(slow_stop, After, S)",
				"_ = [exit(Pid, kill) || {_, Pid, _, _} <- children(S)],\n    report(overdue, After, S)")},
		during("scale"), "two instances overlap|a call has failed: burst|" + blockedCast},
	"an Erlang alarm without a hint": {
		[]overlay.Edit{editErlang("entity_record", "replace_hint(Owner, Old, New, Record", "replace_hint(Owner, Old, none, Record")},
		during("token"), alarms.Lost},
	"an Erlang alarm that fires by the local clock": {
		[]overlay.Edit{editErlang("entity_alarm", "paxos_kv_clock:time_until(max(Wake, A#alarm.not_before))",
			"max(0, max(Wake, A#alarm.not_before) - erlang:system_time(millisecond))")},
		during("token"), alarms.Early},
	"an Erlang cancellation that keeps the alarm": {
		[]overlay.Edit{editErlang("entity_record", "change(State, stamp(Record), Record);", "save(State, keep, Record);")},
		during("token"), alarms.Canceled},
}
