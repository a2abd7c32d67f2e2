package main

import (
	"context"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

func TestLockFencesAnAbandonedAttempt(t *testing.T) {
	t.Parallel()
	requests := make(chan etf.Term, 1)
	locked := func(request etf.Term) etf.Term {
		requests <- request
		return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("locked"), etf.Atom("other")}}
	}
	l := &clusterLock{remoteCommand: commandWithFakes(t, windowed{nil}, windowed{locked}), key: "k", value: []byte("mine")}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var err error
	l.pid, _, err = l.Listen(ctx)
	require.NoError(t, err)
	_, err = l.tryLock(ctx)
	require.Equal(t, errLocked, err)
	require.Contains(t, term.Format(<-requests), "{earlier,")
}

func TestLockDoesNotWaitForItself(t *testing.T) {
	l := &clusterLock{pid: etf.Pid{Node: "a@h", ID: 1001, Creation: 1}}
	chosen := func(pid etf.Pid) etf.Term {
		return etf.Tuple{etf.Atom("chosen"), "k", nil, []byte("holder"), etf.List{etf.Tuple{etf.Atom("pid"), pid}}}
	}
	require.NoError(t, l.untilFree()(chosen(etf.Pid{Node: "a@h", ID: 1001, Creation: 2})))
	require.Equal(t, errFree, l.untilFree()(chosen(l.pid)))
}
