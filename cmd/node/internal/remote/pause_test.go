package remote

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

func TestBackupFailsIfItsPauseHasEnded(t *testing.T) {
	older := etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("expected {put, Key, Value, Opts}")}}
	var tenure, resumes atomic.Uint64
	c := clusterOfFakes(t, older, func(message etf.Term) etf.Term {
		if message.(etf.Tuple)[0] == etf.Atom("resume_commits") {
			resumes.Add(1)
			return etf.Atom("ok")
		}
		return request.OK(request.RevTerm(paxos.Rev{Counter: 1 + tenure.Load()}))
	})
	require.NoError(t, c.WithCommitsPaused(t.Context(), func(progress func() error) error { return progress() }))
	require.ErrorIs(t, c.WithCommitsPaused(t.Context(), func(func() error) error {
		tenure.Add(1)
		return nil
	}), ErrPauseLost)
	require.EqualValues(t, 2, resumes.Load())
}

func TestCommitIsNotSentTwice(t *testing.T) {
	var received atomic.Uint64
	stops := func(message etf.Term) etf.Term {
		if message == etf.Atom("quorum") {
			return true
		}
		received.Add(1)
		return nil
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.Equal(t, errIndeterminate, clusterOfFakes(t, stops, stops).Commit(ctx, nil))
	require.EqualValues(t, 1, received.Load())
}
