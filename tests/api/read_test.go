package api_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// putEach puts one key per client, tied to a session so that reads cannot be served from memory.
func putEach(t testing.TB, kv *paxoskv.Store, clients int) []any {
	t.Helper()
	session, err := kv.NewSession(apptest.Context(t))
	require.NoError(t, err)
	keys := make([]any, clients)
	for i := range keys {
		keys[i] = fmt.Sprint("key ", i)
		_, err := kv.Put(apptest.Context(t), keys[i], "value-0123456789", paxoskv.TiedToPID(session.PID()))
		require.NoError(t, err)
	}
	return keys
}

// BenchmarkRead measures linearizable reads of keys that may be erased, of three nodes in one
// process. The allocations are those of all nodes.
func BenchmarkRead(b *testing.B) {
	stores := storetest.StartThree(b)
	for _, clients := range []int{1, 64} {
		keys := putEach(b, stores[0], clients)
		b.Run(fmt.Sprint(clients), func(b *testing.B) {
			b.ReportAllocs()
			var all sync.WaitGroup
			for c, key := range keys {
				all.Go(func() {
					for i := c; i < b.N; i += clients {
						if _, err := stores[0].Get(b.Context(), key); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			all.Wait()
		})
	}
}
