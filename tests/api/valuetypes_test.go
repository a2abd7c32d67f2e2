package api_test

import (
	"context"
	"fmt"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

func TestEveryWriteReadsBackAsItsType(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv, ctx, ok := apptest.Handle(t, n), apptest.Context(t), succeeding(t)
	type wallet struct {
		Balance big.Int
		Err     error
		Payment fmt.Stringer
	}
	want := wallet{Balance: *big.NewInt(7)}
	//lint:ignore SA1019 Config is deprecated, and has to keep working.
	config, err := kv.Config(ctx, "config")
	require.NoError(t, err)
	require.NoError(t, kv.Txn().Set("txn", want).Commit(ctx))
	for write, e := range map[string]paxoskv.Entry{
		"Put":     ok(kv.Put(ctx, "put", want)),
		"Set":     ok(kv.Text().Set(ctx, "set", want)),
		"Swap":    ok(kv.Swap(ctx, ok(kv.Set(ctx, "swap", 0)), want)),
		"Update":  ok(kv.Update(ctx, "update", func(paxoskv.Entry) (any, error) { return want, nil })),
		"Txn":     ok(kv.Get(ctx, "txn")),
		"Once":    ok(kv.Once(ctx, "once", func(context.Context) (any, error) { return want, nil })),
		"Config":  ok(config.Set(ctx, want)),
		"Servers": ok(paxoskv.Servers{}.Set("servers", want).Call(apptest.Spawn(t, n))),
	} {
		var got wallet
		require.NoError(t, e.Decode(&got), write)
		require.Equal(t, want, got, write)
	}
}
