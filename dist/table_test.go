package dist

import (
	"fmt"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/stretchr/testify/require"
)

func TestBackoffDoublesUpToMaxAndResets(t *testing.T) {
	b := backoff{min: 10, max: 100}
	for _, want := range []time.Duration{10, 20, 40, 80, 100, 100} {
		require.Equal(t, want, b.next(0))
	}
	require.Equal(t, time.Duration(51), b.next(0.99))
	b.reset()
	require.Equal(t, time.Duration(10), b.next(0))
}

func TestEventsAreNeverLost(t *testing.T) {
	w := lonelyWire(t)
	defer w.stop()
	up := func(name string) *connection {
		l := newConnection(w, scripted{}, shake.Name{Name: name}, false)
		w.table.change(name, func(s *peerState) {
			s.connection, l.up = l, true
			w.table.publish(Event{Up: true, Peer: l.peer})
		})
		return l
	}
	up("first")
	s := w.Subscribe()
	const n = 10000
	for range n {
		l := up("x")
		l.close(ErrSilent)
		l.markGone()
	}
	require.Equal(t, "first", (<-s.C).Peer.Name)
	for i := range uint64(n) {
		up, down := <-s.C, <-s.C
		require.True(t, up.Up)
		require.False(t, down.Up)
		require.ErrorIs(t, down.Reason, ErrSilent)
		require.Equal(t, i+2, up.Peer.Serial)
		require.Equal(t, i+2, down.Peer.Serial)
	}
	s.Close()
	s.Close()
	up("late")
	for range s.C { // closed, maybe after one that was on its way
	}
	require.Len(t, w.Peers(), 2)
}

// A node passed to Disconnect stays disconnected.
func TestForgetLeavesNoState(t *testing.T) {
	w, err := New(Options{Cookie: "secret"})
	require.NoError(t, err)
	defer w.Stop()
	known := func() int {
		w.table.mu.Lock()
		defer w.table.mu.Unlock()
		return len(w.table.entries)
	}
	for i := range 100 {
		name := fmt.Sprintf("pod%d@127.0.0.1", i)
		require.NoError(t, w.Connect(name))
		w.Forget(name)
	}
	require.Eventually(t, func() bool { return known() == 0 }, 20*time.Second, time.Millisecond)
	w.Disconnect("parted@127.0.0.1")
	require.Equal(t, 1, known())
}
