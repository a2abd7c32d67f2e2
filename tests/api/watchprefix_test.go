package api_test

import (
	"context"
	"runtime"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// keysUntilCurrent returns the keys that a watch reports before Current.
func keysUntilCurrent(t *testing.T, events <-chan paxoskv.Event) (keys []string) {
	for e := range events {
		if e.Kind == paxoskv.Current {
			return keys
		}
		keys = append(keys, term.Format(e.Key))
	}
	t.Fatal("the watch has ended")
	return nil
}

func TestPrefixWatchSelectsTheKeysOfTermPrefix(t *testing.T) {
	t.Parallel()
	ctx, kv := apptest.Context(t), apptest.Handle(t, apptest.Store(t))
	var keys []any
	for text := range strings.FieldsSeq(`a ab 1 [] "a" "ab" "b" [97,1000] [97,a] [97|a] [97,98|c] {} {a} {a,1} {ab} <<>> <<"a">> <<"ab">>`) {
		key, err := term.Parse(text)
		require.NoError(t, err)
		keys = append(keys, key)
	}
	watch := func(prefix any) <-chan paxoskv.Event {
		events, err := kv.WithPrefix(prefix).WatchAll(ctx)
		require.NoError(t, err)
		return events
	}
	_, err := kv.Put(ctx, 2, 0)
	require.NoError(t, err)
	var early []<-chan paxoskv.Event
	for _, prefix := range keys {
		early = append(early, watch(prefix))
		require.Empty(t, keysUntilCurrent(t, early[len(early)-1]))
	}
	for _, key := range keys {
		_, err := kv.Put(ctx, key, 0)
		require.NoError(t, err)
	}
	for i, prefix := range keys {
		begins, _ := term.Prefix(prefix)
		var want, changes []string
		for _, key := range keys {
			if canonical, _ := term.Key(key); begins(string(canonical)) {
				want = append(want, term.Format(key))
				changes = append(changes, term.Format((<-early[i]).Key))
			}
		}
		require.ElementsMatch(t, want, changes, term.Format(prefix))
		require.ElementsMatch(t, want, keysUntilCurrent(t, watch(prefix)), term.Format(prefix))
	}
}

// Each of n watchers has one key at the start, and gets one more.
func TestPrefixWatchersDoNotPayForOtherKeys(t *testing.T) {
	parts.Long(t)
	apptest.Store(t)
	kv := paxoskv.Default()
	allocated := func(n int) uint64 {
		ctx, cancel := context.WithCancel(apptest.Context(t))
		defer cancel()
		put := func(serial int) {
			for i := range n {
				_, err := kv.Put(ctx, etf.Tuple{n, i, serial}, 0)
				require.NoError(t, err)
			}
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		put(1)
		watches := make([]<-chan paxoskv.Event, n)
		for i := range watches {
			var err error
			watches[i], err = kv.WithPrefix(etf.Tuple{n, i}).WatchAll(ctx)
			require.NoError(t, err)
			require.Len(t, keysUntilCurrent(t, watches[i]), 1)
		}
		put(2)
		for _, events := range watches {
			require.Equal(t, paxoskv.Chosen, (<-events).Kind)
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	small := allocated(100)
	require.Less(t, allocated(1000), 20*small)
}
