package proposer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A put that sent accepts for its own value and lost the round finds an older entry,
// known to be chosen, whose tie is no longer suspected. A member outside the quorum may
// hold the put's own entry at the higher ballot. If the put returned the older value at
// once, its own could be chosen after that.
func TestRetriedPutReacceptsOlderEntryBeforeReturningIt(t *testing.T) {
	old := &paxos.Entry{Rev: paxos.Ballot{Counter: 1, Proposer: paxos.NodeID{Name: "c", Incarnation: 1}}, Value: "old", Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: "b"}}}
	r := &paxos.Request{Kind: paxos.Put, Value: "new", Sent: []paxos.Rev{{Counter: 2, Proposer: paxos.NodeID{Name: "c", Incarnation: 1}}}}
	at := paxos.Ballot{Counter: 5, Proposer: paxos.NodeID{Name: "c", Incarnation: 1}}
	d := decide(r, at, view{cur: paxos.Vote{Ballot: old.Rev, Entry: old, Own: true}, known: true})
	require.Equal(t, old, d.propose)
	require.Equal(t, paxos.Result{Kind: paxos.Found, Entry: old}, d.result)
	above := paxos.Ballot{Counter: 3, Proposer: paxos.NodeID{Name: "c", Incarnation: 1}}
	d = decide(r, at, view{cur: paxos.Vote{Ballot: above, Entry: old, Own: true}, known: true})
	require.Nil(t, d.propose, "no later round can find ours below %s", above)
}

// If no member is reachable when a permit request is repeated, the rounds continue without permits.
func TestRoundsContinueWithoutCoordinator(t *testing.T) {
	p := newTestProposer(paxos.NodeID{Name: "a", Incarnation: 1})
	p.SetUp([]paxos.NodeID{{Name: "b", Incarnation: 1}})
	var out paxos.Output
	o := &op{id: 1, req: paxos.Request{Kind: paxos.Put, Key: "k"}, contention: contentionState{lostRounds: 3}}
	p.ops.Set(1, o)
	p.requestPermit(o, &out)
	require.Equal(t, paxos.NodeID{Name: "b", Incarnation: 1}, out.Messages[0].To)
	p.SetUp(nil)
	resend := out.Timers[0]
	out.Reset()
	p.Fire(resend, &out)
	require.Empty(t, out.Messages)
	require.Equal(t, paxos.TimerBackoff, out.Timers[0].Kind)
}

// A tombstone is collected even if the key's coordinator does not store it.
func TestCollectsTombstoneUnknownToCoordinator(t *testing.T) {
	p := newTestProposer(paxos.NodeID{Name: "a", Incarnation: 1})
	p.SetUp([]paxos.NodeID{{Name: "b", Incarnation: 1}})
	var out paxos.Output
	p.collectLater("k", &out)
	require.Equal(t, []paxos.Timer{{Kind: paxos.TimerCollect, Attempt: 2, Key: "k"}}, out.Timers)
}

// A put over a tombstone whose caller is gone stays unfinished on one member. The collect
// finishes it, because nobody else may ever use the key.
func TestCollectFinishesAHalfDonePutOverATombstone(t *testing.T) {
	ns := []paxos.NodeID{{Name: "a", Incarnation: 1}, {Name: "b", Incarnation: 1}, {Name: "c", Incarnation: 1}}
	stone := paxos.Vote{Ballot: paxos.Ballot{Counter: 2, Proposer: ns[0]}, Entry: &paxos.Entry{Rev: paxos.Ballot{Counter: 2, Proposer: ns[0]}, Tombstone: true}, Own: true}
	live := paxos.Vote{Ballot: paxos.Ballot{Counter: 3, Proposer: ns[1]}, Entry: &paxos.Entry{Rev: paxos.Ballot{Counter: 3, Proposer: ns[1]}}, Own: true}
	for _, c := range []struct {
		votes               []paxos.Vote
		collectable, finish bool
	}{
		{[]paxos.Vote{stone, stone, stone}, true, false},
		{[]paxos.Vote{stone, stone, {}}, false, true},
		{[]paxos.Vote{stone, stone, live}, false, true},
		{[]paxos.Vote{stone, live, live}, false, true},
		{[]paxos.Vote{live, live, live}, false, false},
		{[]paxos.Vote{{}, {}, {}}, false, false},
	} {
		var answers paxos.Tally[paxos.Answer]
		answers.Start(ns, 2)
		for i, v := range c.votes {
			answers.Yes(ns[i], paxos.Answer{Vote: v, Record: v.Entry != nil})
		}
		_, collectable, finish := collecting(&answers)
		require.Equal(t, c.collectable, collectable, c.votes)
		require.Equal(t, c.finish, finish, c.votes)
	}
}

// A partitioned member learns of a new epoch. Its queued erasures all end, and none restarts, which
// would block its key permanently.
func TestErasuresEndTogetherInANewEpoch(t *testing.T) {
	ns, cfg, p := proposerOfThree()
	var out paxos.Output
	for i := range ns[:2] {
		p.Erase(paxos.Request{Kind: paxos.Erase, Key: "k", Rev: paxos.Ballot{Counter: 1, Proposer: ns[i]}}, &out)
	}
	for _, o := range p.sorted() {
		p.startRound(o, &out)
	}
	require.Len(t, p.queues.Items["k"], 2, "both are in line")
	next := cfg
	next.Epoch++
	p.SetUp(ns[:1])
	p.Adopt(&next, &out)
	require.Empty(t, p.ops.Items)
	require.Empty(t, p.round.Items, "questions of operations that have ended")
}

// A put behind one that ends with its cluster begins in the next cluster, once.
func TestQueuedPutStartsOnceInNextCluster(t *testing.T) {
	ns, cfg, p := proposerOfThree()
	var out paxos.Output
	for id := range paxos.OpID(3) {
		p.Start(id, paxos.Request{Kind: paxos.Put, Key: "k"}, &out)
	}
	p.ops.Items[0].req.Sent = []paxos.Rev{{Counter: 1}}
	next := cfg.Rebootstrap(2, ns, nil)
	out.Reset()
	p.Adopt(&next, &out)
	require.Equal(t, []paxos.Result{{Op: 0, Kind: paxos.Indeterminate}}, out.Results)
	require.Len(t, out.Messages, len(ns))
	for _, m := range out.Messages {
		require.Equal(t, next.Cluster, m.Cluster)
		require.Equal(t, p.ops.Items[1].ballot, m.Body.(paxos.Prepare).Ballot)
	}
}

// Collects that wait for an unresponsive member do not delay an erasure.
func TestCollectsDoNotHoldUpErasures(t *testing.T) {
	ns, _, p := proposerOfThree()
	var out paxos.Output
	for i := range 10 * maxCollecting {
		p.collectLater(paxos.Key(fmt.Sprint("old", i)), &out)
	}
	timers := out.Timers
	out = paxos.Output{}
	for _, timer := range timers {
		p.Fire(timer, &out)
	}
	require.Equal(t, maxCollecting, len(p.ops.Items))
	out = paxos.Output{}
	p.Erase(paxos.Request{Kind: paxos.Erase, Key: "k", Rev: paxos.Ballot{Counter: 1, Proposer: ns[0]}}, &out)
	require.Len(t, out.Messages, 3)
}

// A reply to an earlier incarnation's request does not count, even if this incarnation has used the
// same round number.
func TestRepliesToEarlierIncarnationAreDropped(t *testing.T) {
	cfg := &paxos.Config{Cluster: 1, Epoch: 1, Size: 3,
		Seats: []paxos.Seat{{Node: paxos.NodeID{Name: "a", Incarnation: 1}, Since: 1}, {Node: paxos.NodeID{Name: "b", Incarnation: 1}, Since: 1}, {Node: paxos.NodeID{Name: "c", Incarnation: 1}, Since: 1}}}
	p := newTestProposer(paxos.NodeID{Name: "a", Incarnation: 5})
	var out paxos.Output
	p.Adopt(cfg, &out)
	p.Start(1, paxos.Request{Kind: paxos.Get, Key: "k"}, &out)
	q := out.Messages[0].Body.(paxos.Query)
	require.Equal(t, paxos.NodeID{Name: "a", Incarnation: 5}, out.Messages[0].From)
	hear := func(life uint64) {
		for _, from := range []string{"b", "c"} {
			p.Step(paxos.Envelope{From: paxos.NodeID{Name: from, Incarnation: 1}, To: paxos.NodeID{Name: "a", Incarnation: life}, Cluster: 1, Epoch: 1,
				Body: paxos.Answer{Key: "k", Round: q.Round}}, &out)
		}
	}
	hear(1) // the member's identity, and its first life
	hear(4)
	require.Empty(t, out.Results)
	hear(5)
	require.Len(t, out.Results, 1)
}

// An incomplete put over the released entry proves nothing until it is chosen: a later round could
// find the released entry again.
func TestReleaseCompletesUnfinishedPutFirst(t *testing.T) {
	a, b := paxos.NodeID{Name: "a", Incarnation: 1}, paxos.NodeID{Name: "b", Incarnation: 1}
	next := &paxos.Entry{Rev: paxos.Ballot{Counter: 2, Proposer: b}, Prev: paxos.Ballot{Counter: 1, Proposer: a}, Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: "b", Creation: 1}}}
	r := &paxos.Request{Kind: paxos.Release, Key: "k", Rev: next.Prev}
	for _, down := range []bool{false, true} {
		v := view{cur: paxos.Vote{Ballot: next.Rev, Entry: next}, erasable: down}
		require.Equal(t, decision{propose: next, result: paxos.Result{Kind: paxos.Done}}, decide(r, paxos.Ballot{Counter: 3, Proposer: a}, v))
		v.known = true
		require.Equal(t, decision{result: paxos.Result{Kind: paxos.Done}}, decide(r, paxos.Ballot{Counter: 3, Proposer: a}, v))
	}
}

// A request that needs a quorum does not wait for a distant member, however often it is resent.
func TestResendDelayIgnoresDistantMember(t *testing.T) {
	ns, _, p := proposerOfThree()
	for i := range p.rtt.members {
		if m := &p.rtt.members[i]; m.id == ns[2] {
			m.measured, m.mean = true, 1000*paxos.Micro
		}
	}
	p.rtt.recompute()
	p.Start(1, paxos.Request{Kind: paxos.Get, Key: "k"}, &paxos.Output{})
	again := paxos.Timer{Kind: paxos.TimerResend, Attempt: 2, Op: 1, Round: p.ops.Items[1].round}
	require.Less(t, p.TimerDelay(&again, 0), int64(200))
	require.Greater(t, p.ReplyTimeout(), int64(1000))
}

// An operation that waits for connections gives back the permit that it has.
func TestPostponedOperationReleasesItsPermit(t *testing.T) {
	ns, _, p := proposerOfThree()
	var out paxos.Output
	key := paxos.Key("k")
	for paxos.Coordinator(key, ns).Name != "a" {
		key += "k"
	}
	p.Start(1, paxos.Request{Kind: paxos.Put, Key: key, Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: "b", Creation: 1}}}, &out)
	o := p.ops.Items[1]
	o.contention.permit = permitGranted
	p.SetUp(ns[:1])
	p.SetTime(p.NextCheck(), p.NextCheck())
	resend, isDue := p.Overdue()
	require.True(t, isDue)
	out.Reset()
	p.Fire(resend, &out)
	require.Equal(t, postponed, o.phase)
	require.False(t, o.queue.ownsKey)
	require.Equal(t, paxos.PermitDone{Key: key, Op: 1}, out.Messages[0].Body)
}

// Completed requests are removed from the queues even if requests always overlap, as on a busy
// node.
func TestOverlappingRequestsLeaveNothingBehind(t *testing.T) {
	ns, cfg, p := proposerOfThree()
	var out paxos.Output
	for i := range paxos.OpID(20_000) {
		p.SetTime(int64(i), int64(i))
		p.Start(i+1, paxos.Request{Kind: paxos.Get, Key: "k"}, &out)
		if before := p.ops.Items[i]; before != nil {
			for _, from := range ns {
				p.Step(paxos.Envelope{From: from, To: p.id, Cluster: cfg.Cluster, Epoch: cfg.Epoch,
					Body: paxos.Answer{Key: "k", Round: before.round}}, &out)
			}
		}
		out.Reset()
	}
	require.Equal(t, 1, p.Active())
	require.LessOrEqual(t, p.firstChecks.Cap(), 4*containers.MinCapacity)
}

// When many puts on one key finish together, neither the operations nor their capacity are
// retained.
func TestPutsThatEndTogetherLeaveNothingBehind(t *testing.T) {
	_, cfg, p := proposerOfThree()
	var out paxos.Output
	for id := range paxos.OpID(10_000) {
		p.Start(id+1, paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"}, &out)
	}
	p.Learn(paxos.Learned{Cluster: cfg.Cluster, Key: "k", Entry: &paxos.Entry{Rev: paxos.Ballot{Counter: 1 << 60, Proposer: p.id}}}, &out)
	p.SetTime(1, 1)
	require.Len(t, out.Results, 10_000)
	require.Zero(t, p.Active())
	require.LessOrEqual(t, cap(p.ended)+cap(p.spare), 3*containers.MinCapacity)
	require.Empty(t, p.queues.Items)
}

// Of the operations of a node on a key only one at a time runs rounds.
func TestOneOperationRunsRoundsOnAKey(t *testing.T) {
	ns, _, p := proposerOfThree()
	var out paxos.Output
	for id := range paxos.OpID(3) {
		p.Start(id, paxos.Request{Kind: paxos.Put, Key: "k"}, &out)
	}
	require.Len(t, out.Messages, len(ns), "two run rounds")
}

// Suspicions raised at different times are not a quorum: the holder may have relied on each member
// in between.
func TestSuspicionsOutsideWindowDoNotCount(t *testing.T) {
	for late, erased := range map[int64]bool{100: true, paxos.MaxSuspicion + 1: false} {
		ns, cfg, p := proposerOfThree()
		held := paxos.Vote{Ballot: paxos.Ballot{Counter: 1, Proposer: ns[2]}, Own: true, Tie: paxos.Suspect}
		held.Entry = &paxos.Entry{Rev: held.Ballot, Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: "c", Creation: 1}}}
		var out paxos.Output
		p.Erase(paxos.Request{Kind: paxos.Erase, Key: "k", Rev: held.Ballot, Lost: true}, &out)
		opened := out.Messages[0].Body.(paxos.Prepare).Ballot
		out.Reset()
		for i, from := range ns[:2] {
			p.SetTime(int64(i)*late, int64(i)*late)
			p.Step(paxos.Envelope{From: from, To: p.id, Cluster: cfg.Cluster, Epoch: cfg.Epoch,
				Body: paxos.Promise{Key: "k", Ballot: opened, Vote: held}}, &out)
		}
		require.Equal(t, erased, len(out.Messages) > 0, late)
	}
}

// The first operation is postponed in the new epoch, which starts the second.
func TestNewEpochStartsOneRoundOfEachOperation(t *testing.T) {
	ns, cfg, p := proposerOfThree()
	var out paxos.Output
	p.Start(1, paxos.Request{Kind: paxos.Put, Key: "k", Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: "b", Creation: 1}}}, &out)
	p.Start(2, paxos.Request{Kind: paxos.Put, Key: "k"}, &out)
	p.SetUp(ns[:1])
	p.Reach(ns)
	out.Reset()
	p.Adopt(new(cfg.Replace(ns[2], paxos.NodeID{Name: "d", Incarnation: 1})), &out)
	require.Len(t, out.Messages, len(ns))
	require.IsType(t, paxos.Prepare{}, out.Messages[0].Body)
}
