package cronkv_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/adapters/cronkv"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// gocron passes contexts without a deadline, and robfig/cron has none.
func TestEveryCallReturnsWithoutQuorum(t *testing.T) {
	t.Parallel()
	kvs, ctx := stores(t), context.Background()
	run, err := cronkv.Locker(kvs[0], time.Minute).Lock(ctx, "running")
	require.NoError(t, err)
	require.NoError(t, kvs[1].Close())
	require.NoError(t, kvs[2].Close())

	unlocked, locked, elected := make(chan error, 1), make(chan error, 1), make(chan error, 1)
	go func() { unlocked <- run.Unlock(ctx) }()
	go func() { elected <- cronkv.Elector(t.Context(), kvs[0], "scheduler").IsLeader(ctx) }()
	go func() {
		_, err := cronkv.Locker(kvs[0], time.Second).Lock(ctx, "due")
		locked <- err
	}()
	require.NoError(t, expect.Receive(t, "Unlock", unlocked))
	require.Error(t, expect.Receive(t, "Lock", locked))
	require.Error(t, expect.Receive(t, "IsLeader", elected))
}
