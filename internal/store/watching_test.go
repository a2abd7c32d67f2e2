package store

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/faketest"
)

// silence is a distribution that gives up connections after that long.
type silence time.Duration

func (silence) Link(string) (uint32, uint64)       { return 0, 0 }
func (silence) Dial(context.Context, string) error { return nil }
func (s silence) Silence() time.Duration           { return time.Duration(s) }

// What owners rely on follows the silence of the distribution.
func TestOwnersGoByTheSilence(t *testing.T) {
	n := &faketest.Node{Called: nodeName(t)}
	p := &faketest.Process{On: n.Called, Out: make(chan faketest.Sent)}
	h := Of(n, p)
	h.SetLinks(silence(time.Second))
	require.NoError(t, h.Attach(p, Options{Size: 1}, nil))
	require.EqualValues(t, 500, h.watches.Confirm)
	require.Equal(t, paxos.SuspicionFor(1000), h.opts.Timing.Suspicion)
}
