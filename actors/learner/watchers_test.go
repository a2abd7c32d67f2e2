package learner

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A canceled subscription does not send even a message that it had ready, so a process that watches
// a key again does not receive a change twice.
func TestCanceledSubscriptionSendsNothing(t *testing.T) {
	sent, stopped := 0, 0
	s := &subscription{stop: func() { stopped++ }}
	send := func() bool { return s.unlessCanceled(func() { sent++ }) }
	require.True(t, send())
	s.cancel()
	require.False(t, send())
	require.Equal(t, 1, sent)
	require.Equal(t, 1, stopped)
}

// A scan of all subscriptions for each unwatch would take quadratic time. Each key also has a
// subscription that is indexed under another subject, where only a scan would find it.
func TestUnwatchDoesNotScanOtherKeys(t *testing.T) {
	const keys = 100
	misplaced := make(map[paxos.Rev]*subscription)
	w := &watcher{subscriptions: map[subject]map[paxos.Rev]*subscription{"another": misplaced}}
	stopped, scanned := 0, 0
	for i := range uint64(keys) {
		key := subject(fmt.Sprint(i))
		for counter := range uint64(2) { // a watch and a loss notification
			w.add(&subscription{subject: key, rev: paxos.Rev{Counter: counter}, stop: func() { stopped++ }})
		}
		misplaced[paxos.Rev{Counter: i}] = &subscription{subject: key, stop: func() { scanned++ }}
	}
	for i := range keys {
		w.cancel(subject(fmt.Sprint(i)))
		require.Equal(t, 2*(i+1), stopped)
	}
	require.Zero(t, scanned)
	require.Len(t, w.subscriptions, 1)
}
