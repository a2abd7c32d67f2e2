package machine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

func TestColdGetTakesOneReadAndOneRoundTrip(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	get := l.Begin(l.Nodes["b"], getRequest("k"))
	for range 2 { // the queries, and then the replies
		inFlight := l.Queue
		l.Queue = nil
		for _, e := range inFlight {
			require.Less(t, paxos.Weight(e.Body), 1000, "no message has the value")
			l.Deliver(e)
		}
	}
	require.Equal(t, longValue("k"), l.Results[get].Entry.Value)
	require.Equal(t, map[string]int{"b": 1}, l.reads)
}

func TestCacheIsBoundedAndKeepsValuesInUse(t *testing.T) {
	const cacheBytes = 20_000
	l := newValueLab(t, cacheBytes, 3, "a", "b", "c")
	keys := l.storeMany("k", 50)
	for _, key := range keys[1:40] {
		require.Equal(t, longValue(keys[0]), l.atOnce("a", getRequest(keys[0])).Entry.Value)
		require.Equal(t, longValue(key), l.atOnce("a", getRequest(key)).Entry.Value)
		require.InDelta(t, cacheBytes-2500, l.Nodes["a"].View().CachedBytes(), 2500)
	}
	require.Equal(t, 40, l.reads["a"], "the key in use is read once")

	found := l.atOnce("a", paxos.Request{Kind: paxos.SurveyKeys, Survey: &paxos.Survey{Keys: keys}}).Findings
	for i, key := range keys {
		require.Equal(t, longValue(key), found.Results[i].Entry.Value)
	}
	require.False(t, l.Nodes["a"].Acceptor.IsEvicted(keys[0]), "a survey displaces nothing")
}

func TestReplacedValuesLeaveTheCache(t *testing.T) {
	l := newValueLab(t, 1<<20, 3, "a", "b", "c")
	rev := l.store("k", paxos.Mutable)
	for range 5 {
		rev = l.atOnce("a", paxos.Request{Kind: paxos.Swap, Key: "k", Rev: rev, Value: longValue("next")}).Entry.Rev
	}
	l.atOnce("a", paxos.Request{Kind: paxos.Delete, Key: "k", Rev: rev})
	for _, n := range l.All() {
		require.Zero(t, n.View().CachedBytes())
	}
}

func TestOperationsThatNeedNoValueReadNone(t *testing.T) {
	for _, members := range []string{"a", "a b c", "a b c d e"} {
		for _, via := range []string{"a", "spare"} {
			t.Run(members+" via "+via, func(t *testing.T) {
				names := strings.Fields(members)
				l := newValueLab(t, noCache, len(names), names...)
				l.add("spare")
				keys := l.storeMany("k", 3)
				survey := l.atOnce(via, paxos.Request{Kind: paxos.SurveyKeys, Survey: &paxos.Survey{Keys: keys}, WithoutValue: true})
				first := survey.Findings.Results[0].Entry
				second := l.atOnce(via, paxos.Request{Kind: paxos.Get, Key: keys[1], WithoutValue: true}).Entry
				require.Equal(t, []int{4000, 4000}, []int{first.ValueBytes(), second.ValueBytes()})
				require.True(t, l.op(via, paxos.Request{Kind: paxos.Delete, Key: keys[0], Rev: first.Rev}).Mine)
				require.True(t, l.op(via, paxos.Request{Kind: paxos.Swap, Key: keys[1], Rev: second.Rev, Value: "v"}).Mine)

				parent := l.store("released", paxos.Mutable)
				l.store("child", paxos.Tie{Kind: paxos.TieKey, Subject: "released", Rev: parent})
				l.store("expires", paxos.Tie{Kind: paxos.TieTime, Deadline: l.Now + 500})
				l.store("of the spare", paxos.Tie{Kind: paxos.TieNode, Node: "spare", Creation: 1})
				l.op(via, paxos.Request{Kind: paxos.Release, Key: "released", Rev: parent})
				l.Stop("spare")
				l.Run(15_000)
				live, _ := l.held()
				require.Equal(t, 2, live)
				require.Empty(t, l.reads)
			})
		}
	}
}

func TestConflictReturnsEvictedValue(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	for _, kind := range []paxos.Kind{paxos.Put, paxos.Swap, paxos.Delete} {
		r := l.atOnce("b", paxos.Request{Kind: kind, Key: "k", Rev: paxos.Rev{Counter: 1}})
		require.Equal(t, longValue("k"), r.Entry.Value)
	}
}

func TestQueuedOperationGetsNoStubOfItsPredecessor(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.add("spare")
	l.store("mutable", paxos.Mutable)
	l.store("permanent")
	for key, kind := range map[paxos.Key]paxos.Kind{"mutable": paxos.Swap, "permanent": paxos.Put} {
		for range 2 {
			l.Begin(l.Nodes["spare"], paxos.Request{Kind: kind, Key: key, WithoutValue: true})
		}
		require.Equal(t, longValue(key), l.op("spare", paxos.Request{Kind: kind, Key: key}).Entry.Value)
	}
}

func TestOlderNodeGetsNoMessageAboutStubs(t *testing.T) {
	l := newValueLab(t, noCache, 3)
	l.older = "c"
	l.add("a", "b", "c")
	l.Stop("b")
	l.Route = func(e paxos.Envelope) bool { return e.To.Name != "c" || paxos.Requires(e.Body) != paxos.CapStubs }
	for _, via := range []string{"a", "c"} {
		rev := l.store("k", paxos.Mutable)
		require.False(t, l.atOnce(via, paxos.Request{Kind: paxos.Delete, Key: "k", WithoutValue: true}).Mine)
		require.True(t, l.atOnce(via, paxos.Request{Kind: paxos.Delete, Key: "k", Rev: rev}).Mine)
	}
}

func TestHungReadDelaysOnlyItsOwnRequests(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("hung", paxos.Mutable)
	l.store("other", paxos.Mutable)
	l.hang("a", "hung")
	var waiting []paxos.OpID
	for range 2 * maxSmallReads {
		waiting = append(waiting, l.Begin(l.Nodes["a"], getRequest("hung")))
	}
	require.Len(t, l.hung, 1, "the gets share a read")
	require.Equal(t, len(waiting), l.Nodes["a"].Active())
	require.Equal(t, longValue("other"), l.atOnce("a", getRequest("other")).Entry.Value)
	l.store("new")

	require.LessOrEqual(t, l.Nodes["a"].Next(), paxos.DefaultTiming.Stall)
	l.Run(paxos.DefaultTiming.Stall + 20)
	for _, id := range waiting {
		require.Contains(t, l.Results, id, "the other members serve it")
		require.Equal(t, longValue("hung"), l.Results[id].Entry.Value)
	}
	require.Equal(t, longValue("hung"), l.atOnce("a", getRequest("hung")).Entry.Value)

	clear(l.Results)
	l.resumeReads()
	l.DeliverAll()
	require.Empty(t, l.Results, "no operation starts twice")
	require.Zero(t, l.Nodes["a"].parking.bytes)
}

func TestHungLargeReadsDoNotDelaySmallOnes(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	keys := l.storeMany("hung", 100)
	l.store("small", paxos.Mutable)
	l.hang("a", "hung")
	for i := range maxSmallReads {
		l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.SurveyKeys, Survey: &paxos.Survey{Keys: keys[i:]}})
	}
	require.Len(t, l.hung, maxLargeReads)
	require.Equal(t, longValue("small"), l.atOnce("a", getRequest("small")).Entry.Value)
}

func TestHungDiskBoundsReadsAndParkedMessages(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	a, keys := l.Nodes["a"], l.storeMany("k", 500)
	l.hang("a", "k")
	for _, key := range keys {
		l.Begin(a, getRequest(key))
	}
	require.Len(t, l.hung, maxSmallReads)
	l.Run(2 * lateReadFactor * paxos.DefaultTiming.Stall)
	require.Len(t, l.hung, lateReadFactor*maxSmallReads)
	require.Equal(t, len(l.hung), a.View().LateReads())
	require.Zero(t, a.Active())
	require.Equal(t, longValue(keys[499]), l.atOnce("a", getRequest(keys[499])).Entry.Value)

	for i := range 250 {
		l.send("b", "a", paxos.Survey{Keys: keys[i:], WithEntries: true})
	}
	require.InDelta(t, maxParkedBytes, a.parking.bytes, 1<<20)
}

// send delivers a request of a node's proposer.
func (l *valueLab) send(from, to string, m paxos.Body) {
	cfg := l.Nodes[from].Member.Config()
	l.Deliver(paxos.Envelope{From: l.Nodes[from].id, To: l.Nodes[to].id, Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: m})
}

func TestParkedPrepareChangesNothingUntilItRuns(t *testing.T) {
	for _, disconnects := range []bool{false, true} {
		l := newValueLab(t, noCache, 3, "a", "b", "c")
		a, rev := l.Nodes["a"], l.store("k", paxos.Mutable)
		l.hang("a", "k")
		ballot := paxos.Ballot{Counter: rev.Counter + 1, Proposer: l.Nodes["b"].id}
		l.send("b", "a", paxos.Prepare{Key: "k", Ballot: ballot})
		require.Equal(t, rev, a.Acceptor.Promised("k"))
		if disconnects {
			l.Partition(a, l.Nodes["b"])
		}
		l.resumeReads()
		require.Equal(t, !disconnects, a.Acceptor.Promised("k") == ballot, "the message is lost with its connection")
	}
}

func TestGetThatIsOvertakenByWriteReturnsNewValue(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	rev := l.store("k", paxos.Mutable)
	l.hang("a", "k")
	get, canceled := l.Begin(l.Nodes["a"], getRequest("k")), l.Begin(l.Nodes["a"], getRequest("k"))
	l.Input(l.Nodes["a"], func(out *paxos.Output) { l.Nodes["a"].Cancel(l.Now, canceled, out) })
	require.True(t, l.atOnce("a", paxos.Request{Kind: paxos.Swap, Key: "k", Rev: rev, Value: longValue("new")}).Mine)
	l.resumeReads()
	l.DeliverAll()
	require.Equal(t, longValue("new"), l.Results[get].Entry.Value)
	require.NotContains(t, l.Results, canceled)
}

func TestSlowReadOfPermanentValueNeedsNoQuorum(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k")
	l.Stop("b")
	l.Stop("c")
	l.hang("a", "k")
	get := l.Begin(l.Nodes["a"], getRequest("k"))
	l.Run(4 * paxos.DefaultTiming.Stall)
	l.resumeReads()
	require.Contains(t, l.Results, get)
	require.Equal(t, longValue("k"), l.Results[get].Entry.Value)
}

func TestLocalReadReturnsReplacedValueWhileTheDiskHasIt(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	rev := l.store("k", paxos.Mutable)
	l.Run(100)
	replaced := l.votes["b"]["k"]
	l.Route = func(e paxos.Envelope) bool { return e.From.Name == "a" } // the replies are lost
	l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Swap, Key: "k", Rev: rev, Value: longValue("next")})
	l.Run(100)
	require.NotEqual(t, rev, l.Nodes["b"].View().Entry("k").Rev)

	read := paxos.Request{Kind: paxos.ReadLocal, Key: "k", Rev: rev}
	require.Equal(t, paxos.Done, l.atOnce("b", read).Kind)
	l.votes["b"]["k"] = replaced
	require.Equal(t, replaced, l.atOnce("b", read).Entry)
}

func TestReplacedValueStaysInMemoryUntilTheOutcomeIsLearned(t *testing.T) {
	for _, cacheBytes := range []int{noCache, 20_000} {
		l := newValueLab(t, cacheBytes, 3, "a", "b", "c")
		b, rev := l.Nodes["b"], l.store("k", paxos.Mutable)
		replaced := l.votes["b"]["k"]
		require.False(t, b.View().LacksReplaced("k"))
		l.Route = func(e paxos.Envelope) bool {
			key, _ := paxos.KeyOf(e.Body)
			return key != "k" || e.From.Name == "a" // the replies are lost
		}
		l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Delete, Key: "k", Rev: rev})
		l.storeMany("other", 20)

		require.Equal(t, cacheBytes == noCache, b.View().LacksReplaced("k"))
		b.KeepReplaced("k", replaced)
		require.Equal(t, replaced, b.View().Remembered("k"))

		before := b.View().CachedBytes()
		l.Route = nil
		l.Run(500)
		b.KeepReplaced("k", replaced)
		require.Nil(t, b.View().Remembered("k"))
		require.Less(t, b.View().CachedBytes(), before-len(replaced.Value))
	}
}

func TestReplacementCopiesEvictedValuesInSmallParts(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	keys := l.storeMany("k", 1100)
	l.Route = func(e paxos.Envelope) bool {
		require.Less(t, paxos.Weight(e.Body), 1_100_000)
		return true
	}
	l.Stop("c")
	l.add("d")
	l.Run(2 * paxos.DefaultTiming.Replace)
	for _, key := range keys {
		require.Equal(t, longValue(key), l.votes["d"][key].Value)
	}
	require.Equal(t, len(keys), l.reads["a"]+l.reads["b"]+l.reads["d"])
	require.Zero(t, l.Nodes["d"].View().CachedBytes())
}

// The quorum falls, so the members rewrite their votes as proven.
func TestShrinkKeepsEvictedValues(t *testing.T) {
	l := newValueLab(t, noCache, 4, "a", "b", "c", "d")
	a, keys := l.Nodes["a"], l.storeMany("k", 50)
	l.Stop("d")
	l.Input(a, func(out *paxos.Output) { a.Resize(l.Now, 3, out) })
	l.Run(5000)
	for _, key := range keys {
		require.Equal(t, paxos.Proven, a.Acceptor.Stored(key).Epoch)
		require.Equal(t, longValue(key), l.votes["a"][key].Value)
	}
}

func TestOutdatedMemberReturnsEvictedValueOfTheOthers(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	rev := l.store("k", paxos.Mutable)
	l.Mute(l.Nodes["a"], l.Nodes["c"])
	l.atOnce("a", paxos.Request{Kind: paxos.Swap, Key: "k", Rev: rev, Value: longValue("new")})
	l.UnmuteAll()
	l.Now++
	require.Equal(t, longValue("new"), l.atOnce("c", paxos.Request{Kind: paxos.Delete, Key: "k", Rev: rev}).Entry.Value)
}

func TestBacklogIsWrittenInBoundedBatches(t *testing.T) {
	for valueBytes, puts := range map[int]int{300: 5000, 1 << 20: 20} {
		l := newValueLab(t, noCache, 3, "a", "b", "c")
		c, value := l.Nodes["c"], paxos.Value(strings.Repeat("v", valueBytes))
		l.OnOutput = func(n *labNode, out *paxos.Output) {
			if n != c {
				l.drive(n, out)
			}
		}
		for i := range puts {
			l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint(i)), Value: value})
			l.DeliverAll()
		}
		for ws := c.Writes(); ws != nil; ws = c.Writes() {
			require.LessOrEqual(t, len(ws), min(paxos.DefaultTiming.BatchWrites, maxBatchBytes/valueBytes)+1)
			for _, w := range ws {
				if w.Kind == paxos.WriteRecord {
					require.False(t, c.Acceptor.IsEvicted(w.Record.Key), "a value stays until its own batch is durable")
					puts--
				}
			}
			l.Input(c, func(out *paxos.Output) { c.Written(l.Now, out) })
		}
		require.Zero(t, puts)
		require.Zero(t, c.View().CachedBytes())
	}
}

func TestLocalQueryReturnsEvictedValue(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	l.Input(l.Nodes["a"], func(out *paxos.Output) { l.Nodes["a"].QueryLocal(l.Now, paxos.Query{Key: "k", ForCaller: true}, out) })
	require.Len(t, l.Queue, 1)
	require.Equal(t, longValue("k"), l.Queue[0].Body.(paxos.Answer).Vote.Entry.Value)
}

// The disk may have only a part of its reserve left, and its cleaner needs some of that.
func TestFullNodeWritesShortBatches(t *testing.T) {
	const keys, valueBytes = 64, 64 << 10
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	c, value := l.Nodes["c"], paxos.Value(strings.Repeat("v", valueBytes))
	var revs []paxos.Ballot
	for i := range keys {
		put := paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint(i)), Value: value, Ties: []paxos.Tie{paxos.Mutable}}
		revs = append(revs, l.atOnce("a", put).Entry.Rev)
	}
	const used = keys * valueBytes
	l.Input(c, func(out *paxos.Output) { c.SetLimits(l.Now, capacity.Limits{Disk: used, DiskUsed: used}, out) })
	l.OnOutput = func(n *labNode, out *paxos.Output) {
		if n != c {
			l.drive(n, out)
		}
	}
	for i, rev := range revs {
		l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Swap, Key: paxos.Key(fmt.Sprint(i)), Rev: rev, Value: value[100:]}) // it needs no room
		l.DeliverAll()
	}
	total := 0
	for ws := c.Writes(); ws != nil; ws = c.Writes() {
		votes := 0
		for _, w := range ws {
			if w.Kind == paxos.WriteRecord {
				votes++
			}
		}
		require.LessOrEqual(t, votes*valueBytes, 512<<10)
		total += votes
		l.Input(c, func(out *paxos.Output) { c.Written(l.Now, out) })
	}
	require.Equal(t, keys, total)
}
