package entity_test

import (
	"context"
	"flag"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var senders = flag.Int("senders", 500, "the number of entities that post a message in TestMessagesLeaveOnlyStates")

func TestMessagesLeaveOnlyStates(t *testing.T) {
	parts.Long(t)
	const receivers, callers = 8, 64
	f := startWith(t, 1, entity.Kind{Idle: 100 * time.Millisecond}, paxoskvtest.Options{})
	kind := &entity.Type[int]{Kind: f.Kind, Repeatable: true, Batch: true}
	add := entity.Handle(kind, "add", func(n *int, _ *entity.Context, by int) (int, error) { *n += by; return *n, nil })
	send := entity.Handle(kind, "send", func(_ *int, c *entity.Context, to string) (any, error) { add.Post(c, to, 1); return nil, nil })
	f.supervise(0, kind.Host())
	call := func(sender int) (err error) {
		id, to := fmt.Sprint("sender", sender), fmt.Sprint(sender%receivers)
		if sender%10 == 0 { // a longer timeout would keep the call's key for longer
			_, err = send.Once(t.Context(), f.Store(0), id, to)
			return err
		}
		ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
		defer cancel()
		_, err = send(ctx, f.Store(0), id, to)
		return err
	}
	began := time.Now()
	var all sync.WaitGroup
	var next atomic.Int64
	for range callers {
		all.Go(func() {
			for sender := int(next.Add(1)); sender <= *senders; sender = int(next.Add(1)) {
				assert.NoError(t, call(sender))
			}
		})
	}
	all.Wait()
	t.Logf("%d senders took %v", *senders, time.Since(began))

	t.Parallel() // only from here on, because the calls would starve other tests
	deadline := time.Now().Add(hosting.KeyedTimeout + entitykey.ClockMargin + 4*expect.Timeout)
	for other := f.keyBesidesStates(); other != nil; other = f.keyBesidesStates() {
		require.True(t, time.Now().Before(deadline), "the key %s remains", term.Format(other))
		<-time.After(time.Second) // a scan is too expensive for expect.Eventually
	}
	sum := 0
	for i := range receivers {
		n, err := add(apptest.Context(t), f.Store(0), fmt.Sprint(i), 0)
		require.NoError(t, err)
		sum += n
	}
	require.Equal(t, *senders, sum)
	runtime.GC()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	t.Logf("only the states remain after %v, and the heap has %d MB", time.Since(began), memory.HeapAlloc>>20)
}

// keyBesidesStates returns a key that belongs neither to a running host nor to a record with a
// state, or nil.
func (f *fixture) keyBesidesStates() any {
	for e, err := range f.Store(0).Scan(f.t.Context()) {
		require.NoError(f.t, err)
		key, err := term.Key(e.Key)
		require.NoError(f.t, err)
		_, isHost := entitykey.ParseHostKey(key)
		_, isInfo := entitykey.ParseInfoKey(key)
		if isState := entitykey.IsRecordKey(key) && entitykey.HasState(e.Raw); !isHost && !isInfo && !isState {
			return e.Key
		}
	}
	return nil
}
