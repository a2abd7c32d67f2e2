package remote

import (
	"context"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

func TestLockFencesAnAbandonedAttempt(t *testing.T) {
	t.Parallel()
	requests := make(chan etf.Term, 1)
	locked := func(message etf.Term) etf.Term {
		requests <- message
		return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("locked"), etf.Atom("other")}}
	}
	l := clusterOfFakes(t, remotetest.Windowed{}, remotetest.Windowed{Reply: locked}).NewLock("k", []byte("mine"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var err error
	l.pid, _, err = l.Listen(ctx)
	require.NoError(t, err)
	_, err = l.tryLock(ctx)
	require.Equal(t, ErrLocked, err)
	require.Contains(t, term.Format(<-requests), "{earlier,")
}

func TestLockDoesNotWaitForItself(t *testing.T) {
	l := &Lock{pid: etf.Pid{Node: "a@h", ID: 1001, Creation: 1}}
	chosen := func(pid etf.Pid) request.Notification {
		event := etf.Tuple{etf.Atom("chosen"), "k", etf.Tuple{1, []byte("n"), 1}, []byte("holder"), etf.List{request.OptPID(pid).Term()}}
		n, ok := request.ReadNotification(etf.Tuple{request.Tag, etf.Atom("b"), event})
		require.True(t, ok)
		return n
	}
	require.NoError(t, l.untilFree()(chosen(etf.Pid{Node: "a@h", ID: 1001, Creation: 2})))
	require.Equal(t, errFree, l.untilFree()(chosen(l.pid)))
}
