package learner

import (
	"fmt"
	"testing"
	"time"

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

// A scan of all subscriptions for each unwatch would take minutes here, instead of milliseconds.
func TestUnwatchDoesNotScanOtherKeys(t *testing.T) {
	const keys = 100_000
	w, stopped := &watcher{subscriptions: make(map[subject]map[paxos.Rev]*subscription)}, 0
	for i := range keys {
		for counter := range uint64(2) { // a watch and a loss notification
			w.add(&subscription{subject: subject(fmt.Sprint(i)), rev: paxos.Rev{Counter: counter}, stop: func() { stopped++ }})
		}
	}
	deadline := time.Now().Add(time.Minute)
	for i := range keys {
		w.cancel(subject(fmt.Sprint(i)))
		if stopped != 2*(i+1) || time.Now().After(deadline) {
			t.Fatalf("after %d unwatches, %d subscriptions are canceled and %v remain", i+1, stopped, time.Until(deadline))
		}
	}
	require.Empty(t, w.subscriptions)
}
