package api_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

func TestCampaignRegistersNameAgainAfterLoss(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	ctx, cancel := context.WithCancel(apptest.Context(t))
	kv, name, ended := apptest.Handle(t, n), etf.Tuple{"worker", 7}, make(chan error, 1)
	leaders, err := kv.Leader(ctx, name)
	require.NoError(t, err)
	go func() { ended <- kv.WithValue("10.0.0.7:9000").Campaign(ctx, name, nil) }()
	for last, times := (paxoskv.Rev{}), 0; times < 3; {
		e := expect.Receive(t, "the holder of the name", leaders)
		if e.Rev.Compare(last) <= 0 {
			continue // the name is unregistered at the moment
		}
		require.Equal(t, "10.0.0.7:9000", e.Value)
		last, times = e.Rev, times+1
		n.ProcessByPid(e.Ties.PIDs[0]).Kill() // as after a partition
	}
	cancel()
	require.ErrorIs(t, expect.Receive(t, "the end", ended), context.Canceled)
}

// The errors of lead are logged, the backoff grows, and the result wraps the last error.
func TestCampaignBacksOffAfterErrors(t *testing.T) {
	t.Parallel()
	var log spawn.Logs
	n := apptest.Node(t, app.New(app.Options{Size: 1, InMemory: true, Logger: slog.New(slog.NewTextHandler(&log, nil))}))
	kv := apptest.Handle(t, n)
	ctx, cancel := context.WithCancel(apptest.Context(t))
	defer cancel()
	terms, failed := 0, errors.New("not today")
	go func() {
		expect.Within(expect.Timeout, func() bool { return strings.Count(log.String(), "not today") >= 3 })
		cancel()
	}()
	err := kv.Campaign(ctx, "leader", func(context.Context, uint64) error {
		terms++
		return failed
	})
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorIs(t, err, failed)
	require.GreaterOrEqual(t, terms, 3)
	for _, pause := range []string{"pause=100ms", "pause=200ms", "pause=400ms"} {
		require.Contains(t, log.String(), pause)
	}
}

// A candidate campaigns again after an error, and stops after nil.
func TestCampaignElectsOneLeaderAtATime(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	ctx, kv := apptest.Context(t), apptest.Handle(t, n)
	leaders, err := kv.Leader(ctx, "leader")
	require.NoError(t, err)
	require.Zero(t, expect.Receive(t, "that nobody leads", leaders).Rev)

	failed, tokens := errors.New("not today"), []uint64{}
	err = kv.Campaign(ctx, "leader", func(ctx context.Context, token uint64) error {
		tokens = append(tokens, token)
		for e := range leaders {
			if e.Rev.Token == token {
				require.Equal(t, etf.Atom(n.Name()), e.Value)
				break
			}
		}
		if len(tokens) < 3 {
			return failed
		}
		return ctx.Err()
	})
	require.NoError(t, err)
	require.Len(t, tokens, 3)
	require.IsIncreasing(t, tokens)
	for e := range leaders {
		if e.Rev == (paxoskv.Rev{}) {
			break
		}
	}

	// Canceling the campaign's context cancels the leader's.
	short, cancel := context.WithCancel(ctx)
	require.ErrorIs(t, kv.Campaign(short, "leader", func(ctx context.Context, _ uint64) error {
		cancel()
		<-ctx.Done()
		return context.Cause(ctx)
	}), context.Canceled)
	require.ErrorIs(t, kv.Campaign(short, "leader", nil), context.Canceled)
}
