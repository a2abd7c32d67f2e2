package manual_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// After each call in the table of docs/reference/keys.md, the key has the state of that row.
func TestLifeOfOneKey(t *testing.T) {
	ctx, kv := t.Context(), apptest.Cluster(t, 1).Store(0).Text()
	session, err := kv.NewSession(ctx)
	require.NoError(t, err)
	var e paxoskv.Entry
	calls := []func(){
		func() { _, err = kv.Set(ctx, "k", "a") },
		func() { _, err = kv.Set(ctx, "k", "b") },
		func() { _, err = kv.Swap(ctx, e, "c") },
		func() { _, err = kv.Swap(ctx, e, "d", paxoskv.TTL(time.Minute)) },
		func() { _, err = kv.RenewFor(ctx, e, time.Hour) },
		func() { err = kv.DeleteKey(ctx, "k") },
		func() { _, err = kv.Set(ctx, "k", "e", paxoskv.TiedToPID(session.PID())) },
		func() { session.Close() },
		func() { _, err = kv.Put(ctx, "k", "f") },
		func() { _, err = kv.Put(ctx, "k", "g") },
	}
	source, err := os.ReadFile("concepts_test.go")
	require.NoError(t, err)
	rows := markdown.Read(t, root+"/docs/reference/keys.md").Table("The life of one key")
	require.Len(t, rows, len(calls))

	var revs []paxoskv.Rev
	label := func(r paxoskv.Rev) string { return fmt.Sprint("r", slices.Index(revs, r)+1) }
	for i, row := range rows {
		require.Contains(t, string(source), markdown.Code(row["Call"])[0]+" },")
		calls[i]()
		require.NoError(t, err, row["Call"])
		e, err = kv.Get(ctx, "k")
		if errors.Is(err, paxoskv.ErrNotFound) {
			require.Equal(t, "free", row["Kind"], row["Call"])
			continue
		}
		require.NoError(t, err)
		revs = slices.Compact(append(revs, e.Rev))
		require.Equal(t, []any{row["Kind"], row["Value"], row["Rev"], row["Since"]}, []any{kindOf(e), e.Value, label(e.Rev), label(e.Since)}, row["Call"])
	}
	require.True(t, slices.IsSortedFunc(revs, paxoskv.Rev.Compare))
	require.ErrorIs(t, kv.Delete(ctx, e), paxoskv.ErrRefused)
}

func kindOf(e paxoskv.Entry) string {
	switch {
	case e.Ties.Mutable:
		return "mutable"
	case len(e.Ties.PIDs) > 0, !e.Ties.Until.IsZero():
		return "tied"
	}
	return "permanent"
}
