package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// abandon starts a change on node a, and cancels it when only c has voted for it. The messages in
// flight are lost.
func (l *lab) abandon(change paxos.Request) {
	a := l.Nodes["a"]
	op := l.Begin(a, change)
	for m := range l.Pending {
		if m.To.Name == "c" {
			l.Deliver(m)
		}
	}
	l.Input(a, func(out *paxos.Output) { require.True(l.t, a.Cancel(l.Now, op, out)) })
	l.Queue = nil
}

// settleThroughC first lets a and b serve queries, which show no abandoned change. Then a and c
// decide the outcomes, so the changes take effect.
func (l *lab) settleThroughC() {
	l.RunDropping(300, func(m paxos.Envelope) bool {
		_, prepares := m.Body.(paxos.Prepare)
		return prepares || m.To.Name == "c"
	})
	l.Mute(l.Nodes["a"], l.Nodes["b"])
	l.Run(10_000)
}

func TestGetShowsOutcomeOfIndeterminateChange(t *testing.T) {
	for name, c := range map[string]struct {
		kind paxos.Kind
		want paxos.ResultKind
	}{
		"put":     {paxos.Put, paxos.Found},
		"swap":    {paxos.Swap, paxos.Found},
		"delete":  {paxos.Delete, paxos.NotFound},
		"release": {paxos.Release, paxos.NotFound},
	} {
		t.Run(name, func(t *testing.T) {
			l := running(t, 3, "a", "b", "c")
			change := paxos.Request{Kind: c.kind, Key: "k", Value: "second"}
			if c.kind != paxos.Put {
				change.Rev = l.create(paxos.Mutable).Rev
			}
			l.Run(200)
			l.abandon(change)
			get := l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Get, Key: "k"})
			l.settleThroughC()
			require.Equal(t, c.want, l.Results[get].Kind)
			if c.want == paxos.Found {
				require.EqualValues(t, "second", l.Results[get].Entry.Value)
			}
			require.Empty(t, l.Nodes["a"].View().Unsettled(""))
			require.Zero(t, l.Nodes["a"].Active())
		})
	}
}

// With many unsettled keys, most Settle operations are queued. One that a caller waits for starts
// at once.
func TestOperationsAwaitQueuedSettle(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	a := l.Nodes["a"]
	for i := range 100 {
		l.abandon(paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint("k", i)), Value: "v", Ties: []paxos.Tie{paxos.Mutable}})
	}
	get := l.Begin(a, paxos.Request{Kind: paxos.Get, Key: "k98"})
	swap := l.Begin(a, paxos.Request{Kind: paxos.Swap, Key: "k99", Rev: paxos.Rev{Counter: 1}})
	l.RunDropping(1000, func(m paxos.Envelope) bool {
		key, _ := paxos.KeyOf(m.Body)
		return m.To.Name == "c" || key != "" && key != "k98" && key != "k99"
	})
	require.Equal(t, paxos.NotFound, l.Results[get].Kind)
	require.Equal(t, paxos.NotFound, l.Results[swap].Kind)
	require.Len(t, a.View().Unsettled(""), 98)

	l.settleThroughC()
	require.Empty(t, a.View().Unsettled(""))
	for key, want := range map[paxos.Key]paxos.ResultKind{"k97": paxos.Found, "k98": paxos.NotFound, "k99": paxos.NotFound} {
		require.Equal(t, want, l.op("a", paxos.Request{Kind: paxos.Get, Key: key}).Kind, key)
	}
}

// The gets that have waited for a Settle run no rounds of their own.
func TestAwaitingGetsOnlyQuery(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	a, first := l.Nodes["a"], l.create(paxos.Mutable)
	l.Run(200)
	l.abandon(swapOf(first, "second"))
	var gets []paxos.OpID
	for range 50 {
		gets = append(gets, l.Begin(a, paxos.Request{Kind: paxos.Get, Key: "k"}))
	}
	l.Input(a, func(out *paxos.Output) { a.Cancel(l.Now, gets[0], out) })
	rounds := map[paxos.Ballot]bool{}
	l.RunDropping(3000, func(m paxos.Envelope) bool {
		if prepare, ok := m.Body.(paxos.Prepare); ok {
			rounds[prepare.Ballot] = true
		}
		return false
	})
	require.NotContains(t, l.Results, gets[0])
	for _, op := range gets[1:] {
		require.Equal(t, paxos.Found, l.Results[op].Kind)
	}
	require.Less(t, len(rounds), 5)
	require.Zero(t, a.Active())
}
