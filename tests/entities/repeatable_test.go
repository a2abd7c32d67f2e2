package entities

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// The hosts are two of the store's three members.
func TestGoHostsOfRelease05BecomeRepeatable(t *testing.T) {
	t.Parallel()
	u := startUpgrade(t, release.Build(t, release.V05))
	u.a, u.b = u.old[0], u.old[1]
	u.becomeRepeatable(func() driver { return u.replaceMember(0) }, func() driver { return u.replaceMember(1) })
}

// The hosts are clients of a store that stays at release 0.5.
func TestErlangHostsOfRelease05BecomeRepeatable(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	u := startUpgrade(t, release.Build(t, release.V05))
	source := u.release.Source + "/clients/erlang/paxos_kv"
	a, b := u.startErlang(source, "a"), u.startErlang(source, "b")
	u.a, u.b = a, b
	u.becomeRepeatable(func() driver { return u.replaceErlang(a) }, func() driver { return u.replaceErlang(b) })
}

// becomeRepeatable replaces the counters on a and then on b by repeatable adders, while all nodes
// call. An old counter would reply to a keyed call that had become a plain one.
func (u *upgrade) becomeRepeatable(replaceA, replaceB func() driver) {
	u.begin(options{}, u.a, u.b)
	u.counts = map[string]int{u.id(u.a): 0, u.id(u.b): 0}
	for _, d := range []driver{u.a, u.b, u.caller} {
		u.startCalls(d)
	}
	onA, onB := u.id(u.a), u.id(u.b)
	for _, id := range []string{onA, onB} {
		u.call(id, "add").returns("{ok,1}")
		u.once(id, entity.Key{}, action{}).returns(notRepeatable)
	}
	senders := u.otherKind("senders")
	u.caller.host(senders.kind, ledgers)
	senders.post("sender", u.to(onA, "first"), u.to(onB, "first"), u.to(onB, "second"))
	forB := senders.tickets("sender")[1:]

	u.options.actor, u.options.repeatable = adder, true
	u.swapHost(&u.a, replaceA)
	u.awaitMessages(forB...)
	u.requireSavedCount(onA, 2)
	keyedCallers := []driver{u.caller, u.a}
	for _, from := range keyedCallers {
		u.awaitNotRepeatable(from, onB)
	}
	u.requireSavedCount(onB, 1)
	require.Zero(u, u.message(forB[0]).Failures)

	// While some host is repeatable, a keyed call waits for its entity to move.
	loads := make(map[string]pending)
	for _, from := range keyedCallers {
		r := u.request(opOnce, u.id(u.b), u.text(action{}))
		r.pause = 10 * time.Millisecond
		loads[r.id] = u.repeat(from, math.MaxInt32, r)
	}
	u.swapHost(&u.b, replaceB)
	u.awaitMessages()
	u.requireSavedCount(onB, 3)

	for id, load := range loads {
		u.caller.set(enough, id, true)
		u.a.set(enough, id, true)
		result, count := load.wait()
		require.Equal(u, noted(count), result, load.what)
	}
	for from := range u.calls {
		u.endCalls(from)
	}
	for id, count := range u.counts {
		u.requireSavedCount(id, count)
	}
	u.end()
}

// awaitNotRepeatable makes keyed calls to an entity on an old host. Each waits until its timeout,
// which on a loaded machine can end during an attempt.
func (u *upgrade) awaitNotRepeatable(from driver, id string) {
	u.Helper()
	r := u.request(opOnce, id, u.text(action{}))
	r.timeout = 300 * time.Millisecond
	await(&u.scene, "the error on "+from.name(), notRepeatable, func() string {
		result := u.send(from, r).result()
		require.Contains(u, []string{notRepeatable, indeterminate, "{error,unavailable}"}, result)
		return result
	})
}
