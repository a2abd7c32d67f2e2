package paxoskv

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// If the leader's key was erased while events were missed, Leader reports that there is none.
func TestLeaderClearedAfterMissedErasure(t *testing.T) {
	events, leaders := make(chan Event), make(chan Entry)
	go forwardLeaders("k", events, leaders)
	events <- Event{Kind: Chosen, Entry: Entry{Key: "k", Value: 1, Rev: Rev{Token: 7}}}
	require.Equal(t, 1, (<-leaders).Value)
	events <- Event{Kind: Missed}
	events <- Event{Kind: Current}
	select {
	case e := <-leaders:
		require.Equal(t, Entry{Key: "k"}, e)
	case <-time.After(10 * time.Second):
		t.Fatal("the leader stays")
	}
	close(events)
}
