package ergoext_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// sleeper is an actor that only records its wakeups.
type sleeper struct {
	gen.Process
	wakes chan time.Time
}

func (s sleeper) Self() etf.Pid { return etf.Pid{} }

func (s sleeper) Send(any, etf.Term) error {
	s.wakes <- time.Now()
	return nil
}

func TestMessagesThatMayWaitShareOneWake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		actor := sleeper{wakes: make(chan time.Time, 10)}
		inbox, began := ergoext.NewInbox[int](actor), time.Now()
		inbox.PostWithin(time.Second, 1)
		inbox.PostWithin(time.Second, 2)
		require.Equal(t, time.Second, (<-actor.wakes).Sub(began))
		require.Equal(t, []int{1, 2}, inbox.Drain())

		inbox.PostWithin(time.Second, 3)
		inbox.Post(4)
		inbox.Post(5)
		require.Equal(t, time.Second, (<-actor.wakes).Sub(began), "an urgent message does not wait")
		require.Equal(t, []int{3, 4, 5}, inbox.Drain())

		inbox.PostWithin(time.Second, 6)
		inbox.Close()
		<-time.After(time.Minute)
		require.Empty(t, actor.wakes, "no wake without messages, or after Close")
	})
}
