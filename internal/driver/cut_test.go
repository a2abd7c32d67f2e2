package driver

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/expect"
)

// gathered has f called by whoever drives the node next.
func gathered(s *Driver, f func()) {
	s.submit(input{do: func(t *task) { t.ends = append(t.ends, f) }}, true)
}

// Whoever drives the node calls the functions of others, which may do the same as he does.
func TestCutsOfOthers(t *testing.T) {
	h := alone(t)
	stopClock(h)
	told := make(chan struct{})
	go func() {
		gathered(h, func() { h.NextCut().Leave() })
		c := h.NextCut()
		gathered(h, func() { h.NextCut().Leave() })
		c.Leave()
		close(told)
	}()
	expect.Receive(t, "the end", told)
	require.ErrorIs(t, h.cuts.cut.Err(), context.Canceled)
}

// The same holds for a resize.
func TestResizesOfOthers(t *testing.T) {
	h := alone(t)
	stopClock(h)
	ends := make(chan error, 2)
	end := func(err error) { ends <- err }
	gathered(h, func() { h.Resize(context.Background(), 1, end) })
	go h.Resize(context.Background(), 1, end)
	for range cap(ends) {
		require.NoError(t, expect.Receive(t, "the end of a resize", ends))
	}
}

// The node looks after a Cut before whatever it is told later, or the next one might go unnoticed.
func TestCutsThatBeginTogether(t *testing.T) {
	_, hs := newLossyNet(t, 3, 3)
	h := hs[0]
	release := sync.OnceFunc(occupy(h))
	defer release() // also if the test fails
	cuts := make(chan *Cut, 2)
	for range cap(cuts) {
		go func() { cuts <- h.NextCut() }()
	}
	one, other := expect.Receive(t, "a cut", cuts), expect.Receive(t, "a cut", cuts)
	for _, peer := range hs[1:] {
		h.step(func(n *machine.Node, out *paxos.Output) { n.PeerDown(now(), peer.name, out) })
	}
	release()
	for _, c := range []*Cut{one, other} {
		expect.Receive(t, "the cut", c.Over())
		require.ErrorIs(t, c.Err(), status.ErrNoQuorum)
		c.Leave()
	}
}
