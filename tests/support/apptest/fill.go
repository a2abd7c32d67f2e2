package apptest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
)

// Quota is the Limits.Stored for Fill.
const Quota = 1 << 20

// Fill writes keys until a cluster with Quota is full. The function deletes them.
func Fill(t testing.TB, kv *paxoskv.Store) (free func()) {
	t.Helper()
	var entries []paxoskv.Entry
	for {
		e, err := kv.Put(Context(t), fmt.Append(nil, "filler/", len(entries)), make([]byte, 16<<10), paxoskv.Mutable())
		if errors.Is(err, paxoskv.ErrFull) {
			break
		}
		require.NoError(t, err)
		entries = append(entries, e)
		require.Less(t, len(entries), 2*Quota/(16<<10), "the quota has no effect")
	}
	return func() {
		for _, e := range entries {
			require.NoError(t, kv.Delete(Context(t), e))
		}
	}
}
