package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// idle runs the cluster with a sweep every second, and returns the number of messages about keys
// that it sent.
func (l *lab) idle(seconds int) (messages int) {
	for range seconds {
		for _, n := range l.All() {
			l.Input(n, func(out *paxos.Output) { n.Sweep(l.Now, out) })
			l.Input(n, func(out *paxos.Output) { n.CollectHeld(l.Now, 8000, out) })
		}
		l.RunDropping(1000, func(e paxos.Envelope) bool {
			if _, aboutKey := paxos.KeyOf(e.Body); aboutKey {
				messages++
			}
			return false
		})
	}
	return messages
}

// requireRecords requires that every running node stores that many records.
func (l *lab) requireRecords(want int) {
	l.t.Helper()
	for _, n := range l.All() {
		require.Equal(l.t, want, n.Acceptor.Len(), "records of %s", n.id)
	}
}

// opWithout runs an operation on a node without advancing the time. Its messages to the node
// missing are lost, unless that is the node itself.
func (l *lab) opWithout(missing, node string, r paxos.Request) paxos.Result {
	l.Mute(l.Nodes[node], l.Nodes[missing])
	defer l.UnmuteAll()
	id := l.Begin(l.Nodes[node], r)
	l.DeliverAll()
	result, finished := l.Results[id]
	require.True(l.t, finished)
	return result
}

func numberedKey(i int) paxos.Key { return paxos.Key(fmt.Sprint("k", i)) }

// keyInSlotOf returns another key of the same hash slot.
func keyInSlotOf(key paxos.Key) paxos.Key {
	for i := 0; ; i++ {
		if k := numberedKey(i); k != key && paxos.SlotOf(k) == paxos.SlotOf(key) {
			return k
		}
	}
}

func isAccept(e paxos.Envelope) bool {
	_, is := e.Body.(paxos.Accept)
	return is
}

var absentRev = paxos.Rev{Counter: 1, Proposer: paxos.NodeID{Name: "a", Incarnation: 1}}

// There are more promises than one input examines. Dropping them sends no message.
func TestPromisesForAbsentKeysAreDropped(t *testing.T) {
	const keys = 2500
	for name, kind := range map[string]paxos.Kind{"delete": paxos.Delete, "swap": paxos.Swap, "release": paxos.Release} {
		t.Run(name, func(t *testing.T) {
			l := running(t, 3, "a", "b", "c")
			for i := range keys {
				l.Begin(l.Nodes["a"], paxos.Request{Kind: kind, Key: numberedKey(i), Rev: absentRev})
			}
			l.Run(100)
			l.requireRecords(keys)
			promised := l.Nodes["b"].Acceptor.Promised("k7")
			require.Zero(t, l.idle(2))
			l.requireRecords(0)
			require.False(t, l.Nodes["b"].Acceptor.Promised("k7").Less(promised), "a promise fell")
		})
	}
}

// A member needs no other member to drop a promise, here that of a put that was canceled in phase
// 1.
func TestPromisesAreDroppedWhileMemberIsDown(t *testing.T) {
	l := running(t, 5, "a", "b", "c", "d", "e")
	l.Stop("e")
	a := l.Nodes["a"]
	id := l.Begin(a, paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"})
	l.Input(a, func(out *paxos.Output) { require.False(t, a.Cancel(l.Now, id, out)) })
	l.Run(100)
	l.requireRecords(1)
	l.idle(2)
	l.requireRecords(0)
}

// The members drop the promises of a slow round before its Accept arrives. It still gets their
// votes.
func TestRoundSurvivesItsDroppedPromises(t *testing.T) {
	l := running(t, 5, "a", "b", "c", "d", "e")
	id := l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"})
	l.RunDropping(100, isAccept)
	ballot := l.Nodes["a"].Acceptor.Promised("k")
	for _, n := range l.All()[1:] {
		l.do(n, func(out *paxos.Output) { n.Acceptor.DropPromise("k", out) })
		require.Zero(t, n.Acceptor.Len())
	}
	l.Run(2000)
	require.True(t, l.Results[id].Mine)
	require.Equal(t, ballot, l.Results[id].Entry.Rev)
}

// A promise is as old as its latest ballot, so the floor never rejects a round that has just
// started.
func TestRecentPromiseDoesNotRaiseFloor(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	for range 4 {
		l.op("a", paxos.Request{Kind: paxos.Delete, Key: "k", Rev: absentRev})
		l.idle(1)
		require.Zero(t, l.Nodes["b"].Acceptor.Promised(keyInSlotOf("k")), "a recent promise became the floor")
	}
}

// A dropped promise is no collected tombstone, so it does not make the retry of a put
// indeterminate.
func TestDroppedPromiseKeepsRetryDefinite(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	earlier := paxos.Window{From: uint64(l.Now) * paxos.Micro, To: uint64(l.Now+50) * paxos.Micro}
	l.Run(100)
	l.op("a", paxos.Request{Kind: paxos.Delete, Key: "k", Rev: absentRev})
	l.idle(2)
	l.requireRecords(0)
	retry := l.op("b", paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Earlier: earlier})
	require.True(t, retry.Mine, "the retry is not definite")
}

// A replacement inherits that a missing record proves no collection.
func TestDroppedPromiseIsMerged(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.op("a", paxos.Request{Kind: paxos.Delete, Key: "k", Rev: absentRev})
	promised := l.Nodes["a"].Acceptor.Promised("k")
	l.idle(2)
	l.Stop("c")
	l.start("c", 2, 3)
	l.Run(5000)
	c := l.Nodes["c"]
	answer := c.Acceptor.Answer(l.Now, c.Member.Config(), paxos.Query{Key: "k"})
	require.False(t, answer.Promised.Less(promised), "a promise fell")
	require.True(t, answer.Record, "the member claims a collection")
	require.NotZero(t, c.Acceptor.Reservation(), "an older member would claim a collection for a merged floor")
}

// Member c misses the put that replaces each of its tombstones.
func TestMemberThatMissedPutReplacesItsTombstone(t *testing.T) {
	const keys = 1000
	for _, names := range [][]string{{"a", "b", "c"}, {"a", "b", "c", "d", "e"}} {
		l := running(t, len(names), names...)
		for i := range keys {
			put := l.opWithout("a", "a", paxos.Request{Kind: paxos.Put, Key: numberedKey(i), Ties: []paxos.Tie{paxos.Mutable}})
			l.opWithout("a", "a", paxos.Request{Kind: paxos.Delete, Key: numberedKey(i), Rev: put.Entry.Rev})
			l.opWithout("c", "a", paxos.Request{Kind: paxos.Put, Key: numberedKey(i), Value: "v"})
		}
		_, tombstones := l.held()
		require.Equal(t, keys, tombstones)
		l.idle(10)
		require.Zero(t, l.idle(10), "messages of an idle cluster")
		_, tombstones = l.held()
		require.Zero(t, tombstones)
		l.requireRecords(keys)
	}
}

// In each case one member misses a change, so that its sweeps find work that a quorum does not
// have. Each member takes that role once, because the coordinator of a key starts its erasure with
// a round and the others with a query.
func TestSweepsRepairStaleMember(t *testing.T) {
	process := paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: "spare", Creation: 1}
	put := func(key paxos.Key, ties ...paxos.Tie) paxos.Request {
		return paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: ties}
	}
	exit := func(l *lab) {
		for _, n := range l.All() {
			l.Input(n, func(out *paxos.Output) { n.Gone(l.Now, []paxos.Tie{process}, out) })
		}
	}
	cases := map[string]func(l *lab, stale, other string) (liveKeys int){
		"missed renewal": func(l *lab, stale, other string) int {
			first := l.op(other, put("k", paxos.Tie{Kind: paxos.TieTime, Deadline: l.Now + 1000}))
			l.opWithout(stale, other, paxos.Request{Kind: paxos.Swap, Key: "k", Rev: first.Entry.Rev, Ties: []paxos.Tie{paxos.Mutable}})
			return 1
		},
		"missed new holder": func(l *lab, stale, other string) int {
			first := l.op(other, put("k", process))
			l.opWithout(stale, other, paxos.Request{Kind: paxos.Release, Key: "k", Rev: first.Entry.Rev})
			l.opWithout(stale, other, put("k"))
			l.Run(100) // the next ballot of the stale member is then not rejected, so its erasure takes the fast path
			exit(l)
			return 1
		},
		"missed target of a tie": func(l *lab, stale, other string) int {
			target := l.opWithout(stale, other, put("target", paxos.Mutable))
			l.op(other, put("k", paxos.Tie{Kind: paxos.TieKey, Subject: "target", Rev: target.Entry.Rev}))
			return 2
		},
		"vote for an abandoned put": func(l *lab, stale, _ string) int {
			n, b := l.Nodes[stale], paxos.Ballot{Counter: 1, Proposer: paxos.NodeID{Name: "stopped", Incarnation: 1}}
			l.do(n, func(out *paxos.Output) {
				n.Acceptor.Vote(n.Member.Config(), "k", b, &paxos.Entry{Rev: b, Ties: []paxos.Tie{process}}, out)
			})
			exit(l)
			return 0
		},
	}
	for name, diverge := range cases {
		for stale, other := range map[string]string{"a": "b", "b": "c", "c": "a"} {
			t.Run(name+" on "+stale, func(t *testing.T) {
				l := running(t, 3, "a", "b", "c")
				l.start("spare", 1, 3)
				l.Run(1000)
				liveKeys := diverge(l, stale, other)
				l.idle(10)
				require.Zero(t, l.idle(10), "messages of an idle cluster")
				require.Equal(t, liveKeys, l.Nodes[stale].Acceptor.Len())
			})
		}
	}
}

// Tombstones cannot be collected while a member is down, so no node tries.
func TestUncollectableTombstonesCauseNoTraffic(t *testing.T) {
	const keys = 1000
	l := running(t, 3, "a", "b", "c")
	l.Stop("c")
	for i := range keys {
		l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Put, Key: numberedKey(i), Ties: []paxos.Tie{{Kind: paxos.TieTime, Deadline: l.Now + 500}}})
	}
	l.idle(3)
	require.Zero(t, l.idle(10), "messages of an idle cluster")
	_, tombstones := l.held()
	require.Equal(t, keys, tombstones)
}
