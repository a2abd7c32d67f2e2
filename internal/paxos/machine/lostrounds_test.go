package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Every quorum has a lost entry, but b and c are a quorum with the value of the chosen one.
func TestUnchosenLostEntryDoesNotReplaceOneThatIsDamagedElsewhere(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	heal := l.isolate("c")
	l.damage("k", "b")
	l.voteAlone("k")
	require.Equal(t, paxos.Damaged, l.op("b", getRequest("k")).Kind)
	l.Run(30_000)

	l.Route = func(e paxos.Envelope) bool { _, isFetch := e.Body.(paxos.ValueRequest); return !isFetch }
	heal()
	require.Equal(t, longValue("k"), l.op("b", getRequest("k")).Entry.Value)
	l.Run(30_000)
	l.requireIntact("k", "a", "b", "c")
}

func TestRoundDecidesIfEachMemberHasLostAnotherEntry(t *testing.T) {
	l := newValueLab(t, noCache, 2, "a", "b")
	l.store("k", paxos.Mutable)
	l.damage("k", "b")
	l.voteAlone("k")
	settle := paxos.Request{Kind: paxos.Settle, Key: "k", Rev: paxos.Rev{Counter: l.Nodes["a"].Counter()}}
	require.Equal(t, paxos.Done, l.op("a", settle).Kind)
}

// The put follows a blocked Settle, and then finds a quorum that lacks the unsettled change.
func TestWriteReturnsNoStateWhileItsKeyIsUnsettled(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.add("spare")
	spare, rev := l.Nodes["spare"], l.store("k", paxos.Mutable)
	heal := l.isolate("c")
	l.Route = func(e paxos.Envelope) bool {
		_, isAccept := e.Body.(paxos.Accept)
		return !isAccept || e.To.Name == "a"
	}
	swap := l.Begin(spare, paxos.Request{Kind: paxos.Swap, Key: "k", Rev: rev, Value: longValue("unsettled")})
	l.DeliverAll()
	require.Equal(t, longValue("unsettled"), l.votes["a"]["k"].Value)
	l.damage("k", "a")
	hasPutBegun := false
	l.Route = func(e paxos.Envelope) bool {
		hasPutBegun = hasPutBegun || paxos.AllowsStubs(e.Body)
		_, isPrepare := e.Body.(paxos.Prepare)
		return l.Reachable(e.From.Name, e.To.Name) && !(hasPutBegun && isPrepare && e.To.Name == "a")
	}
	l.Input(spare, func(out *paxos.Output) { require.True(t, spare.Cancel(l.Now, swap, out)) })
	put := l.Begin(spare, paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", WithoutValue: true})
	l.Run(100)
	require.NotContains(t, l.Results, put)

	heal()
	l.Run(5000)
	require.Equal(t, paxos.Damaged, l.Results[put].Kind)
}

func TestRoundResendsNothingWhenItStopsWaitingForValue(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.add("spare")
	l.store("k", paxos.Mutable)
	l.damage("k", "a", "b", "c")
	var lastPrepareAt int64
	l.Route = func(e paxos.Envelope) bool {
		_, isPrepare := e.Body.(paxos.Prepare)
		if isPrepare && e.From.Name == "spare" {
			lastPrepareAt = l.Now
		}
		return !isPrepare || e.From.Name == "spare" && e.To.Name != "c"
	}
	get := l.Begin(l.Nodes["spare"], getRequest("k"))
	for end := l.Now + 30_000; l.Results[get].Kind == 0 && l.Now < end; {
		l.Run(1)
	}
	l.DeliverAll()
	require.Equal(t, paxos.Damaged, l.Results[get].Kind)
	require.Less(t, lastPrepareAt, l.Now-l.TickInterval)
}
