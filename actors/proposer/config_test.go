package proposer_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestLockUnlessEndsWhenResultIsStored(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	holder, waiter := newLockClient(t, n, n), newLockClient(t, n, n)
	key, unless := etf.Atom("l"), option("unless", etf.Atom("result"))
	held := granted(t, holder.send("lock", key, holder.as(unless)))
	waiting := waiter.send("lock", key, waiter.as(unless, forever))
	waiter.awaitWaiters(1)

	_, err := kv.Put(apptest.Context(t), etf.Atom("result"), 7)
	require.NoError(t, err)
	require.Equal(t, "{error,{found,7}}", term.Format(expect.Receive(t, "the reply", waiting)))
	waiter.awaitWaiters(0)

	require.Equal(t, "ok", holder.call("unlock", key, held, etf.List{}))
	require.Equal(t, "{error,{found,7}}", waiter.call("try_lock", key, waiter.as(unless)))
	_, err = kv.Get(apptest.Context(t), key)
	require.ErrorIs(t, err, paxoskv.ErrNotFound)
}

func TestConfigRequestReturnsNextVersion(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	c, none := newLockClient(t, n, n), etf.Atom("none")
	next := func(known etf.Term, options ...etf.Term) etf.Tuple {
		return expect.Receive(t, "the reply", c.send("config", "k", known, append(etf.List{}, options...))).(etf.Tuple)
	}
	requireVersion := func(number, value int, reply etf.Tuple) etf.Term {
		t.Helper()
		require.Regexp(t, fmt.Sprintf(`^\{ok,\{%d,\{.+\}\},%d\}$`, number, value), term.Format(reply))
		return reply[1]
	}
	require.Equal(t, "{ok,unchanged}", term.Format(next(none, etf.Atom("wait"), option("timeout", 200))))
	lost := etf.Tuple{1, etf.Tuple{1, []byte("former"), 1}}
	require.Equal(t, "{ok,none}", term.Format(next(lost)))

	waiting := c.send("config", "k", none, etf.List{etf.Atom("wait"), option("timeout", 600_000)})
	storetest.PutVersions(t, kv, "k", 1, 2, 3)
	first := requireVersion(1, 1, expect.Receive(t, "the reply", waiting).(etf.Tuple))
	requireVersion(2, 2, next(first))
	requireVersion(2, 2, next(first, etf.Atom("search")))
	requireVersion(3, 3, next(lost))
	third := requireVersion(3, 3, next(none, etf.Atom("latest")))

	storetest.PutVersions(t, kv, "k", 6)
	require.Equal(t, "{ok,unchanged}", term.Format(next(third)))
	requireVersion(6, 6, next(third, etf.Atom("search")))
	requireVersion(4, 6, next(third))

	for _, cursor := range [][]byte{{0x80}, {4, 2}, {0, 0xff, 0xff}} {
		require.Contains(t, term.Format(next(none, option("page", cursor))), "invalid cursor")
	}
	require.Contains(t, term.Format(next(etf.Tuple{0, none})), "expected {config, ")
}

// countingContext is canceled by a number of calls of Err. Unlike a timeout, that allows the same
// progress on a machine of any speed.
type countingContext struct {
	context.Context
	cancel context.CancelFunc
	left   atomic.Int64
}

func cancelAfterChecks(parent context.Context, checks int64) (context.Context, context.CancelFunc) {
	c := new(countingContext)
	c.Context, c.cancel = context.WithCancel(parent)
	c.left.Store(checks)
	return c, c.cancel
}

func (c *countingContext) Err() error {
	if c.left.Add(-1) < 0 {
		c.cancel()
	}
	return c.Context.Err()
}

// A search that is interrupted again and again finishes through its cursors.
func TestConfigSearchResumesAtCursor(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	const highest = 400
	storetest.PutVersions(t, kv, "k", 1, highest)
	b := bucket.OfNode(n).Bucket(bucket.DefaultBucket)
	var cursor []byte
	for all, done := apptest.Context(t), false; !done; {
		require.NoError(t, all.Err())
		search, err := coord.ResumeConfigSearch(b, cursor)
		require.NoError(t, err)
		ctx, cancel := cancelAfterChecks(all, highest/4) // the put of each gap checks it
		v, gaps, err := search.Run(ctx, b, "k")
		cancel()
		if cursor, done = search.Cursor(b), err == nil; done {
			require.Equal(t, highest, v.Number)
			require.Less(t, gaps, highest-2, "the last round continues the earlier ones")
		}
	}
	for number := 2; number < highest; number++ {
		e, err := kv.Get(t.Context(), etf.Tuple{etf.Atom("config"), "k", number})
		require.NoError(t, err)
		require.EqualValues(t, highest, e.Value)
	}
}
