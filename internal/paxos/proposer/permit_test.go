package proposer

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A spare sees no ballots during a backoff, so with a slow clock its next ballot is stale. If it
// only backed off again, it would keep losing while it has the permit, and delay every other
// operation on the key.
func TestOperationWithPermitRepeatsStaleRoundAtOnce(t *testing.T) {
	ns, cfg, p := proposerOfThree()
	var out paxos.Output
	receive := func(from paxos.NodeID, m paxos.Body) {
		p.Step(paxos.Envelope{From: from, To: p.id, Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: m}, &out)
	}
	p.Start(1, paxos.Request{Kind: paxos.Put, Key: "k"}, &out)
	o := p.ops.Items[1]
	reject := func() (promised paxos.Ballot) {
		ballot, promised := o.ballot, paxos.Ballot{Counter: o.ballot.Counter + 1000, Proposer: ns[1]}
		out.Reset()
		for _, from := range ns[1:] {
			receive(from, paxos.Nack{Key: "k", Ballot: ballot, Promised: promised})
		}
		return promised
	}
	endBackoff := func() (attempt int) {
		i := slices.IndexFunc(out.Timers, func(t paxos.Timer) bool { return t.Kind == paxos.TimerBackoff })
		require.NotEqual(t, -1, i, "a backoff")
		timer := out.Timers[i]
		p.Fire(timer, &out)
		return timer.Attempt
	}
	for range 2 {
		reject()
		endBackoff()
	}
	reject()
	receive(paxos.Coordinator("k", ns), paxos.PermitGrant{Key: "k", Op: 1})

	for _, attempt := range []int{2, 4} { // two proposers can have a permit, so the backoff still grows
		promised := reject()
		require.Equal(t, preparing, o.phase)
		require.True(t, promised.Less(o.ballot))
		reject()
		require.Equal(t, attempt, endBackoff())
	}
}
