package entity_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

func TestReplyWithoutSaveIsNeverStale(t *testing.T) {
	t.Parallel()
	scripts := []struct {
		play script
		want error
	}{
		{func(s *note, _ *entity.Context) error { return nil }, nil},
		{func(s *note, _ *entity.Context) error { s.Text = "stale"; return nil }, nil},
		{func(s *note, _ *entity.Context) error { return errSoldOut }, errSoldOut},
		{func(s *note, c *entity.Context) error { c.Stop(); return nil }, nil},
	}
	for _, batch := range []bool{false, true} {
		n := newNotes(t)
		n.kind.Batch = batch
		n.startCluster()
		for _, call := range []func(script) error{n.do, n.look} {
			for _, s := range scripts {
				require.NoError(t, n.do(writeNote("stale", time.Time{})))
				require.Equal(t, s.want, call(s.play))
				require.Equal(t, "stale", n.text())

				n.replaceRecord(note{Text: "successor"})
				require.ErrorIs(t, call(s.play), paxoskv.ErrIndeterminate, "a reply is stale")
				require.Equal(t, "successor", n.text())
			}
		}
	}
}

func TestOnlyStaleCallReachesStaleInstance(t *testing.T) {
	t.Parallel()
	n := newNotes(t)
	n.startCluster()
	require.NoError(t, n.do(writeNote("stale", time.Time{})))
	pid := n.pid(0, "a")
	n.replaceRecord(note{Text: "successor"})

	state, err := n.replace.Stale(n.ctx, n.on, "a", nil)
	require.NoError(t, err)
	require.Equal(t, "stale", state.Text)
	require.NotEqual(t, pid, n.pid(0, "a"), "the pid of a stale instance is returned")
}

// replaceCount changes the record of a counter as a successor would.
func (f *fixture) replaceCount(id string, n int) {
	_, err := f.Store(0).Swap(apptest.Context(f.t), f.storedEntry(id), etf.Tuple{etf.Atom("idle"), n})
	require.NoError(f.t, err)
}

func TestReplyOfActorIsNeverStale(t *testing.T) {
	t.Parallel()
	f := start(t, 2, entity.Kind{Actor: new(counter)})
	id := f.idOn(1)
	require.Equal(t, 1, f.call(0, id, add))
	f.replaceCount(id, 7)

	var n int
	require.NoError(t, f.CallStale(apptest.Context(t), f.Node(0), id, get, &n))
	require.Equal(t, 1, n)
	caller := apptest.Spawn(t, f.Node(0))
	stale := etf.Tuple{etf.Atom("call"), []byte(id), get, etf.Map{etf.Atom("stale"): true}}
	require.EqualValues(t, 1, caller.Ask(t, f.Name, stale).(etf.Tuple)[1])

	_, err := f.try(0, id, get)
	require.ErrorIs(t, err, paxoskv.ErrIndeterminate, "a reply is stale")
	require.Equal(t, 7, f.call(0, id, get))
}

// callConcurrently makes some calls from each of 64 callers on node 0.
func (f *fixture) callConcurrently(calls int, call func(caller int) error) (replies int) {
	const callers = 64
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			for range calls {
				if !assert.NoError(f.t, call(caller)) {
					return
				}
			}
		})
	}
	all.Wait()
	return callers * calls
}

func TestRepliesShareTheirConfirmations(t *testing.T) {
	t.Parallel()
	f := start(t, 3, entity.Kind{Actor: new(counter)})
	sent := func() (n int) {
		for i := range 3 {
			n += int(f.stats(i).MessagesOut.Load())
		}
		return n
	}
	for _, entities := range []int{1, 64} {
		read := func(caller int) error { return f.send(0, fmt.Sprint(caller%entities), get) }
		f.callConcurrently(1, read)
		before := sent()
		replies := f.callConcurrently(100, read)
		requests := (sent() - before) / 2 // each has a response
		t.Logf("%d entities: %d requests to other members for %d replies", entities, requests, replies)
		require.Positive(t, requests)
		require.LessOrEqual(t, 8*requests, replies)
	}
}

// A save changes the rev during the surveys for other calls, and must not make those look stale.
func TestReadsBesideSavesAreLinearizable(t *testing.T) {
	t.Parallel()
	f := start(t, 3, entity.Kind{Actor: new(counter)})
	var latest atomic.Int64
	f.callConcurrently(10, func(caller int) error {
		request, floor := get, latest.Load()
		if caller%8 == 0 {
			request = add
		}
		n, err := f.try(0, "a", request)
		if err == nil && int64(n) < floor {
			err = fmt.Errorf("the count is %d after a reply with %d", n, floor)
		}
		latest.CompareAndSwap(floor, max(floor, int64(n)))
		return err
	})
	require.Equal(t, 80, f.call(0, "a", get))
}
