package bucket_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestCountNoVotesStopsOnceDecided(t *testing.T) {
	for _, test := range []struct {
		name     string
		need, of int
		answers  []bool
		ended    bool
		no       int
	}{
		{"a quorum", 2, 3, []bool{true, false, true}, true, 1},
		{"too many without", 2, 3, []bool{false, true, false}, true, 2},
		{"open", 2, 3, []bool{true, false}, false, 1},
		{"of five", 3, 5, []bool{false, true, false, false}, true, 3},
		{"silence", 2, 3, nil, false, 0},
	} {
		votes, timeout, counted := make(chan bool), make(chan time.Time), make(chan int, 1)
		go func() { counted <- bucket.CountNoVotes(votes, test.need, test.of, timeout) }()
		for _, yes := range test.answers {
			votes <- yes
		}
		if !test.ended {
			timeout <- time.Time{}
		}
		require.Equal(t, test.no, expect.Receive(t, "the count", counted), test.name)
	}
}

func TestConcurrentUnconnectedCallsShareOnePoll(t *testing.T) {
	host, _, _ := linked(t)
	finish := make(chan struct{})
	bucket.PollsOf(host.Store).DoChan("e@host/7", func() (any, error) { <-finish; return 42, nil })
	without, need, of := host.Unconnected(&notifyingContext{t.Context(), finish}, "e@host", 7)
	require.Equal(t, []int{42, 1, 1}, []int{without, need, of})
}

// notifyingContext closes waiting when a caller starts to wait for it.
type notifyingContext struct {
	context.Context
	waiting chan struct{}
}

func (c *notifyingContext) Done() <-chan struct{} {
	close(c.waiting)
	return c.Context.Done()
}
