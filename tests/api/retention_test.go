package api_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func liveHeapBytes() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// Each step passes more bytes through one feature than the heap may grow during all of them.
func TestPersistentMemberRetainsNoValues(t *testing.T) {
	parts.Long(t)
	const keys, valueBytes = 128, 256 << 10
	kv := startAlone(t, "retention@127.0.0.1", paxoskv.DataDir(t.TempDir()), paxoskv.Limits{Cache: 1},
		paxoskv.EmptiableBuckets("jobs"), paxoskv.NoEPMD(), storetest.ListenOnFreePort(t))
	ctx, store, value := apptest.Context(t), storetest.Internals(kv), make([]byte, valueBytes)
	before := liveHeapBytes()
	step := func(name string, times int, do func(key string) error) {
		for i := range times {
			require.NoError(t, do(fmt.Sprint(name, "/", i)), name)
		}
		expect.Eventually(t, "a small heap after the "+name, func() (bool, any) {
			growth := liveHeapBytes() - before
			return growth < keys*valueBytes, growth
		})
	}

	kind := entity.Kind{Name: "documents", Actor: &savingEntity{stops: true}}
	_, err := store.Node().Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
	require.NoError(t, err)
	step("stopped entities", keys, func(id string) error {
		return kind.Call(ctx, store.Node(), id, value, nil)
	})
	step("held locks", keys, func(key string) error {
		_, err := kv.WithValue(value).Lock(ctx, key)
		return err
	})
	step("transactions", keys/2, func(key string) error {
		return kv.Txn().Set(key+"a", value).Set(key+"b", value).Commit(ctx)
	})
	step("updates in an emptiable bucket", keys, func(key string) error {
		_, err := kv.Bucket("jobs").Update(ctx, key, func(paxoskv.Entry) (any, error) { return value, nil })
		return err
	})
	step("stalled backup", 1, func(string) error {
		_, err := bucket.NextBackupPage(ctx, store.Bucket(bucket.DefaultBucket), nil, nil)
		return err
	})
	events, err := kv.WatchAll(ctx)
	require.NoError(t, err)
	receive := func(string) error {
		if e := <-events; e.Kind != paxoskv.Chosen {
			return fmt.Errorf("unexpected event %v", e.Kind)
		}
		return nil
	}
	step("stalled watch", 1, receive)
	step("snapshot of that watch", 3*keys-1, receive)
}
