package machine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// damage makes the value of a key unreadable on the disks of some nodes.
func (l *valueLab) damage(key paxos.Key, names ...string) {
	for _, name := range names {
		l.votes[name][key] = l.votes[name][key].AsLost()
	}
}

// scrub reports the damaged values of a node to it.
func (l *valueLab) scrub(name string) {
	var keys []paxos.Key
	for key, e := range l.votes[name] {
		if e.IsLost() {
			keys = append(keys, key)
		}
	}
	n := l.Nodes[name]
	l.Input(n, func(out *paxos.Output) { n.RepairValues(l.Now, keys, out) })
}

func (l *valueLab) requireIntact(key paxos.Key, names ...string) {
	l.t.Helper()
	for _, name := range names {
		require.Equal(l.t, longValue(key), l.votes[name][key].Value, name)
		require.Zero(l.t, l.Nodes[name].View().Damage().Unrepaired, name)
	}
}

// isolate makes the messages between a node and all others get lost, and returns their restoration.
func (l *valueLab) isolate(name string) (heal func()) {
	others := func(f func(a, b *labNode)) {
		for _, n := range l.All() {
			if n.Name() != name {
				f(l.Nodes[name], n)
			}
		}
	}
	others(l.Partition)
	return func() { others(l.Connect) }
}

// voteAlone gives node a the only vote for a successor of a key's entry, and damages its value.
func (l *valueLab) voteAlone(key paxos.Key) {
	a := l.Nodes["a"]
	e := *l.votes["a"][key]
	e.Prev, e.Rev, e.Value = e.Rev, paxos.Ballot{Counter: e.Rev.Counter + 1, Proposer: paxos.NodeID{Name: "gone", Incarnation: 1}}, longValue("unchosen")
	cfg := a.Member.Config()
	l.Deliver(paxos.Envelope{From: e.Rev.Proposer, To: a.id, Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: paxos.Accept{Key: key, Ballot: e.Rev, Entry: &e}})
	require.Equal(l.t, e.Rev, l.votes["a"][key].Rev)
	l.damage(key, "a")
}

func TestReadRepairsDamagedValueWithoutTimerOrRound(t *testing.T) {
	for _, ties := range [][]paxos.Tie{nil, {paxos.Mutable}} {
		l := newValueLab(t, noCache, 3, "a", "b", "c")
		rev := l.store("k", ties...)
		l.damage("k", "a", "b")
		require.Equal(t, longValue("k"), l.atOnce("a", getRequest("k")).Entry.Value)
		l.requireIntact("k", "a", "b")
		require.Equal(t, rev, l.Nodes["a"].Acceptor.Stored("k").Ballot)
		require.EqualValues(t, 1, l.Nodes["a"].View().Damage().Repaired)
	}
}

func TestScrubRepairsFromMemoryWithoutOtherNodes(t *testing.T) {
	l := newValueLab(t, 1<<20, 1, "a")
	l.store("k", paxos.Mutable)
	l.damage("k", "a")
	l.scrub("a")
	l.requireIntact("k", "a")
}

// Each member waits for values of the others, which must not need the same reads.
func TestMembersRepairEachOtherAtOnce(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	keys := l.storeMany("k", 900)
	for i, key := range keys {
		l.damage(key, "abc"[i%3:][:1], "bca"[i%3:][:1])
	}
	for _, key := range keys {
		for _, n := range l.All() {
			l.Begin(n, getRequest(key))
		}
	}
	l.DeliverAll()
	require.Len(t, l.Results, 4*len(keys))
	for _, key := range keys {
		l.requireIntact(key, "a", "b", "c")
	}
}

func TestLostRecordsAreWrittenAgain(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	a := l.Nodes["a"]
	l.store("long", paxos.Mutable)
	l.store("lost", paxos.Mutable)
	l.atOnce("a", paxos.Request{Kind: paxos.Put, Key: "short", Value: "v"})
	l.damage("lost", "b", "c")
	clear(l.votes["a"])
	for slot := range paxos.Slots {
		l.Input(a, func(out *paxos.Output) {
			a.RepairRecords(l.Now, slot, false, func(paxos.Key) bool { return true }, out)
		})
	}
	require.Equal(t, 2, a.View().Damage().Unwritten)
	l.DeliverAll()
	require.Equal(t, paxos.DamageCounts{Unrepaired: 1, Lost: 1, Repaired: 2}, a.View().Damage())
	require.Equal(t, longValue("long"), l.votes["a"]["long"].Value)
	require.EqualValues(t, "v", l.votes["a"]["short"].Value)
	require.True(t, l.votes["a"]["lost"].IsLost(), "the vote outlasts its value")
	require.Equal(t, []paxos.Key{"lost"}, a.View().LostKeys(3))
}

func TestStandbyProvidesTheLastCopy(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	l.add("standby")
	l.Nodes["standby"].SetRole(paxos.Standby)
	l.Run(10_000)
	l.damage("k", "a", "b", "c")
	require.Equal(t, longValue("k"), l.atOnce("b", getRequest("k")).Entry.Value)
	l.requireIntact("k", "a", "b", "c")
}

func TestReadCacheProvidesTheLastCopy(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k")
	l.add("spare")
	cached := l.votes["a"]["k"]
	l.Nodes["spare"].FollowReadCaches(func(paxos.Key) *paxos.Entry { return cached })
	l.damage("k", "a", "b", "c")
	require.Equal(t, longValue("k"), l.atOnce("b", getRequest("k")).Entry.Value)
	l.requireIntact("k", "a", "b", "c")
}

func TestRoundRepairsIfNoNodeServesValues(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	l.Route = func(e paxos.Envelope) bool { return paxos.Requires(e.Body) != paxos.CapDamage }
	l.damage("k", "a")
	l.scrub("a")
	require.Equal(t, longValue("k"), l.op("a", getRequest("k")).Entry.Value)
	l.Run(5000)
	l.requireIntact("k", "a")
}

func TestLostValueFailsOnlyWhatNeedsIt(t *testing.T) {
	for _, members := range []string{"a", "a b c", "a b c d e"} {
		for _, via := range []string{"a", "spare"} {
			t.Run(members+" via "+via, func(t *testing.T) {
				names := strings.Fields(members)
				l := newValueLab(t, noCache, len(names), names...)
				l.add("spare")
				rev := l.store("k", paxos.Mutable)
				l.store("other", paxos.Mutable)
				l.damage("k", names...)
				for _, r := range []paxos.Request{getRequest("k"), {Kind: paxos.Put, Key: "k", Value: "v"}} {
					result := l.op(via, r)
					require.Equal(t, paxos.Damaged, result.Kind)
					require.Equal(t, rev, result.Entry.Rev)
					require.False(t, result.Sent)
				}
				found := l.op(via, paxos.Request{Kind: paxos.SurveyKeys, Survey: &paxos.Survey{Keys: []paxos.Key{"k", "other"}}}).Findings
				require.Zero(t, found.Results[0])
				require.Equal(t, longValue("other"), found.Results[1].Entry.Value)
				require.Equal(t, paxos.Found, l.op(via, paxos.Request{Kind: paxos.Get, Key: "k", WithoutValue: true}).Kind)

				require.True(t, l.op(via, paxos.Request{Kind: paxos.Swap, Key: "k", Rev: rev, Value: longValue("k")}).Mine)
				l.Run(100)
				l.requireIntact("k", names...)
			})
		}
	}
}

func TestValueReturnsWithItsMember(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	l.damage("k", "a", "b")
	heal := l.isolate("c")
	require.Equal(t, paxos.Damaged, l.op("a", getRequest("k")).Kind)
	l.op("a", paxos.Request{Kind: paxos.Settle, Key: "k", Rev: paxos.Rev{Counter: l.Nodes["a"].Counter()}})
	l.Run(120_000)
	heal()
	l.Run(1000)
	l.requireIntact("k", "a", "b", "c")
}

// The member with the value has a lower ballot, and gets the entry from members that have lost it.
func TestLostEntryDoesNotOverwriteIntactCopy(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	l.damage("k", "a", "b")
	l.Route = func(e paxos.Envelope) bool {
		switch e.Body.(type) {
		case paxos.ValueRequest, paxos.Prepare:
			return e.To.Name != "c"
		}
		return true
	}
	settle := l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Settle, Key: "k", Rev: paxos.Rev{Counter: l.Nodes["a"].Counter()}})
	l.Run(30_000)
	require.Equal(t, paxos.Done, l.Results[settle].Kind)
	require.Equal(t, l.Nodes["a"].Acceptor.Stored("k").Ballot, l.Nodes["c"].Acceptor.Stored("k").Ballot)
	l.requireIntact("k", "c")
}

func TestUnchosenLostEntryDoesNotReplaceChosenOne(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	heal := l.isolate("c")
	l.voteAlone("k")
	l.Run(30_000) // the anti-entropy of b tries to settle the key
	for _, r := range []paxos.Request{getRequest("k"), {Kind: paxos.Get, Key: "k", WithoutValue: true}} {
		require.Equal(t, paxos.Damaged, l.op("b", r).Kind, "the entry may be chosen")
	}
	require.Zero(t, l.Nodes["b"].View().Behind(), "the pass does not wait for the key")
	l.requireIntact("k", "b")

	heal()
	l.Run(1000)
	l.requireIntact("k", "a", "b", "c")
	require.Equal(t, longValue("k"), l.op("b", getRequest("k")).Entry.Value)
}

func TestReplacementCopiesDamagedAndLostValues(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	keys := l.storeMany("k", 300)
	for i, key := range keys {
		l.damage(key, "ab"[i%2:][:1])
	}
	l.store("lost", paxos.Mutable)
	l.damage("lost", "a", "b")
	l.Stop("c")
	l.add("d")
	l.Run(2 * paxos.DefaultTiming.Replace)
	require.True(t, l.Nodes["d"].Member.Voting())
	for _, key := range keys {
		require.Equal(t, longValue(key), l.votes["d"][key].Value)
	}
	require.Equal(t, []paxos.Key{"lost"}, l.Nodes["d"].View().LostKeys(3))
	require.Equal(t, paxos.Damaged, l.op("d", getRequest("lost")).Kind)
}

func TestFormerMemberKeepsTheLastCopyUntilTheRepair(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	l.damage("k", "a", "b")
	heal := l.isolate("c")
	l.add("d")
	l.Partition(l.Nodes["c"], l.Nodes["d"])
	l.Run(2 * paxos.DefaultTiming.Replace)
	require.True(t, l.Nodes["d"].Member.Voting())
	require.Equal(t, paxos.Damaged, l.op("d", getRequest("k")).Kind)

	l.Route = func(e paxos.Envelope) bool { _, isFetch := e.Body.(paxos.ValueRequest); return !isFetch }
	heal()
	l.Run(10_000)
	former := l.Nodes["c"]
	require.False(t, former.Member.Config().Has(former.id))
	require.Equal(t, 1, former.Acceptor.Len(), "the last copy was discarded")

	l.Route = nil
	l.Run(120_000)
	l.requireIntact("k", "a", "b", "d")
	require.Zero(t, former.Acceptor.Len(), "the copy was never discarded")
}

func TestPermanentEntryIsDeletedOnlyIfEveryMemberHasLostIt(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	deletion := paxos.Request{Kind: paxos.Delete, Key: "k", Rev: l.store("k"), WithoutValue: true}
	l.damage("k", "a", "b")
	require.False(t, l.op("a", deletion).Mine)

	l.damage("k", "a", "b", "c")
	heal := l.isolate("c")
	require.Equal(t, paxos.Damaged, l.op("a", deletion).Kind)
	heal()
	l.Run(1000)
	require.True(t, l.op("a", deletion).Mine)
	for _, n := range l.All() {
		require.Equal(t, paxos.NotFound, l.atOnce(n.Name(), paxos.Request{Kind: paxos.Get, Key: "k", WithoutValue: true}).Kind)
	}
}

// The tie stands for the generation of an emptiable bucket.
func TestDeleteTreatsTiedEntryAsPermanentOnRequest(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	generation := paxos.Tie{Kind: paxos.TieKey, Subject: "generation", Rev: l.store("generation", paxos.Mutable)}
	deletion := paxos.Request{Kind: paxos.Delete, Key: "k", Rev: l.store("k", generation), WithoutValue: true, Permanent: true}
	l.damage("k", "a", "b")
	l.Route = func(e paxos.Envelope) bool { return e.To.Name != "c" } // c is connected, but paused
	result := l.op("a", deletion)
	require.Equal(t, paxos.Damaged, result.Kind)
	require.False(t, result.Sent)

	l.Route = nil
	result = l.op("a", deletion)
	require.Equal(t, paxos.Found, result.Kind)
	require.False(t, result.Mine)
	l.Run(120_000)
	l.requireIntact("k", "a", "b", "c")

	l.damage("k", "a", "b", "c")
	require.True(t, l.op("a", deletion).Mine)

	deletion.Key, deletion.Rev = "emptied", l.store("emptied", generation)
	l.damage("emptied", "a", "b", "c")
	localAcceptor{l.Nodes["a"].Node}.Gone(generation)
	require.Equal(t, paxos.NotFound, l.op("a", deletion).Kind, "an ended tie still erases the entry")
}

// No member asks such a spare for the value, which it may return from its read cache forever.
func TestPermanentEntryIsNotDeletedWhileOlderNodeIsConnected(t *testing.T) {
	for _, spare := range []string{"older", "unreported"} {
		t.Run(spare, func(t *testing.T) {
			l := newValueLab(t, noCache, 3, "a", "b", "c")
			l.withoutDamage, l.unreported = "older", "unreported"
			l.add(spare)
			deletion := func(key paxos.Key, ties ...paxos.Tie) paxos.Request {
				rev := l.store(key, ties...)
				l.damage(key, "a", "b", "c")
				return paxos.Request{Kind: paxos.Delete, Key: key, Rev: rev, WithoutValue: true}
			}
			permanent := deletion("k")
			result := l.op("a", permanent)
			require.Equal(t, paxos.Damaged, result.Kind)
			require.Equal(t, spare, result.OlderNode)
			require.False(t, result.Sent)
			require.Empty(t, l.op("a", getRequest("k")).OlderNode)

			require.True(t, l.op("a", deletion("deleted", paxos.Mutable)).Mine)
			swap := deletion("swapped", paxos.Mutable)
			swap.Kind, swap.Value = paxos.Swap, "v"
			require.True(t, l.op("a", swap).Mine)

			l.Stop(spare)
			require.True(t, l.op("a", permanent).Mine)
		})
	}
}

// A salvage would otherwise take the key for deleted, although c has the only intact copy.
func TestPassThatCannotSettleKeyIsNotStored(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	heal := l.isolate("b")
	require.True(t, l.op("a", paxos.Request{Kind: paxos.Put, Key: "k", Value: longValue("k"), Ties: paxos.MutableTies}).Mine)
	l.Run(100)
	l.damage("k", "a")
	l.Stop("c")
	heal()
	l.Run(checkTime)
	a, b := l.Nodes["a"], l.Nodes["b"]
	l.Input(a, func(out *paxos.Output) {
		a.SetLimits(l.Now, capacity.Limits{Memory: smallMemory}, out)
	})
	for i := range churnKeys {
		key := paxos.Key(fmt.Sprint(i, strings.Repeat("x", keyBytes)))
		e := l.op("a", paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: paxos.MutableTies}).Entry
		l.op("a", paxos.Request{Kind: paxos.Delete, Key: key, Rev: e.Rev})
	}
	l.Run(4 * paxos.DefaultTiming.Replace)
	require.Len(t, b.Member.Config().Vacated(), 1)
	require.Nil(t, b.Acceptor.Entry("k"))
	require.Zero(t, b.Member.State().CaughtUp)
}
