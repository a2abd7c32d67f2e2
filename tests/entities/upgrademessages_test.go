package entities

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/beam"
)

// The hosts are two of the store's three members.
func TestGoHostsUpgradeWithReceiptsAndMessages(t *testing.T) {
	t.Parallel()
	u := startUpgrade(t)
	u.a, u.b = u.old[0], u.old[1]
	u.keepReceiptsAndMessages(func() driver { return u.replaceMember(0) }, func() driver { return u.replaceMember(1) })
}

// The hosts are clients of a store that stays at the release.
func TestErlangHostsUpgradeWithReceiptsAndMessages(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	u := startUpgrade(t)
	source := u.release.Source + "/clients/erlang/paxos_kv"
	a, b := u.startErlang(source, "a"), u.startErlang(source, "b")
	u.a, u.b = a, b
	u.keepReceiptsAndMessages(func() driver { return u.replaceErlang(a) }, func() driver { return u.replaceErlang(b) })
}

// keepReceiptsAndMessages replaces the ledgers on a and then on b, during keyed calls to both.
// While a is new and b is old, messages and their followers go in both directions.
func (u *upgrade) keepReceiptsAndMessages(replaceA, replaceB func() driver) {
	u.begin(ledgers, u.a, u.b)
	onA, onB := u.leaveWork(u.a, u.b), u.leaveWork(u.b, u.a)
	loads := make(map[string]pending)
	for _, home := range u.serving {
		r := u.request(opOnce, u.id(home), u.text(action{}))
		r.pause = 50 * time.Millisecond
		loads[r.id] = u.repeat(u.caller, math.MaxInt32, r)
	}

	u.swapHost(&u.a, replaceA)
	onA.requireFinished(&u.scene)
	sender, receiver, follower := u.id(u.a), u.id(u.b), u.id(u.a)
	u.post(sender, u.to(receiver, "first"), u.to(receiver, "timer").at(after(soon)).following(),
		u.to(follower, "follower").following())
	u.awaitNotes(follower, "follower")
	u.requireNotes(receiver, "first timer")

	u.swapHost(&u.b, replaceB)
	onB.requireFinished(&u.scene)
	u.awaitMessages()
	for id, load := range loads {
		u.caller.set(enough, id, true)
		result, count := load.wait()
		require.Equal(u, noted(count), result, load.what)
	}
	u.end()
}

// leftCalls has the keyed calls of a leftWork, by their results.
var leftCalls = map[string]action{
	noted(1): {Note: "first"}, declined: {Note: "rejected", Rejects: true}, noDatabase: {Note: "failed"},
}

// leftWork is what old hosts have stored: receipts, messages that fail, their followers and timers.
type leftWork struct {
	// called has the receipts. The sender has posted to the receiver, to a follower on the other
	// host, and to sleeper. The canceler has a distant timer.
	called, sender, receiver, follower, sleeper, canceler string
	// keys has that of the keyed call with each result.
	keys    map[string]entity.Key
	distant entitykey.Ticket
}

// leaveWork uses entities on an old host. Its messages fail on both old hosts, so they stay pending
// until a new one runs them.
func (s *scene) leaveWork(home, other driver) leftWork {
	w := leftWork{called: s.id(home), sender: s.id(home), receiver: s.id(home), follower: s.id(other),
		sleeper: s.id(home), canceler: s.id(home), keys: make(map[string]entity.Key)}
	for _, d := range []driver{home, other} {
		d.set(handlerFails, label(w.called, "failed"), true)
		d.set(handlerFails, label(w.receiver, "first"), true)
		d.set(handlerFails, label(w.sleeper, "timer"), true)
	}
	for result, a := range leftCalls {
		key := keyOf(a.Note)
		s.once(w.called, key, a).returns(result)
		w.keys[result] = key
	}
	s.post(w.sender, s.to(w.receiver, "first"), s.to(w.receiver, "second"),
		s.to(w.follower, "follower").following(), s.to(w.sleeper, "timer").at(after(soon)))
	s.post(w.canceler, s.to(w.canceler, "distant").at(after(time.Hour)))
	w.distant = s.tickets(w.canceler)[0]
	s.awaitFailures(s.tickets(w.sender)[0], 1)
	return w
}

// requireFinished waits until a new host has run each message once and in order. The host must also
// return the receipts, and cancel the distant timer by its stored ticket.
func (w leftWork) requireFinished(s *scene) {
	s.Helper()
	for result, key := range w.keys {
		s.once(w.called, key, leftCalls[result]).returns(result)
	}
	s.requireNotes(w.called, "first")

	s.awaitNotes(w.follower, "follower")
	s.requireNotes(w.receiver, "first second")
	s.awaitNotes(w.sleeper, "timer")

	require.True(s, s.message(w.distant).IsTimer)
	s.act(w.canceler, action{Note: "cancel", Cancels: true}).returns(noted(2))
}
