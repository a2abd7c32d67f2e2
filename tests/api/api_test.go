package api_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The node has a quorum, so each error is caused by the input alone.
func TestBadInputReturnsItsError(t *testing.T) {
	n := apptest.Store(t)
	ended := apptest.Spawn(t, n)
	ended.Kill()
	apptest.WaitExit(t, n, ended.Self())
	earlier := apptest.Spawn(t, n).Self()
	earlier.Creation++
	late, cancel := context.WithDeadline(context.Background(), time.Now())
	defer cancel()
	gone, stop := context.WithCancel(context.Background())
	stop()
	ctx := apptest.Context(t)
	put := func(ctx context.Context, key, value any, opts ...paxoskv.PutOption) func() error {
		return func() error { _, err := paxoskv.Put(ctx, key, value, opts...); return err }
	}
	get := func(ctx context.Context, key any, opts ...paxoskv.GetOption) func() error {
		return func() error { _, err := paxoskv.Get(ctx, key, opts...); return err }
	}
	none := paxoskv.Default().Bucket("none")
	require.NoError(t, put(ctx, "free", 1)())
	for name, c := range map[string]struct {
		do   func() error
		want error
	}{
		"key without a form":    {put(ctx, make(chan int), 1), paxoskv.ErrBadTerm},
		"value without a form":  {put(ctx, "k", func() {}), paxoskv.ErrBadTerm},
		"nested without a form": {put(ctx, "k", etf.List{1, etf.Tuple{make(chan int)}}), paxoskv.ErrBadTerm},
		"read of no form":       {get(ctx, make(chan int)), paxoskv.ErrBadTerm},
		"tie without a form":    {put(ctx, "k", 1, paxoskv.TiedToKey(make(chan int))), paxoskv.ErrBadTerm},
		"ended process":         {put(ctx, "k", 1, paxoskv.TiedToPID(ended.Self())), paxoskv.ErrInvalidValue},
		"no process":            {put(ctx, "k", 1, paxoskv.TiedToPID(etf.Pid{})), paxoskv.ErrInvalidValue},
		"process of no node":    {put(ctx, "k", 1, paxoskv.TiedToPID(etf.Pid{Node: "no@where", ID: 1, Creation: 1})), paxoskv.ErrInvalidValue},
		"earlier incarnation":   {put(ctx, "k", 1, paxoskv.TiedToPID(earlier)), paxoskv.ErrInvalidValue},
		"no node":               {put(ctx, "k", 1, paxoskv.TiedToNode("no@where")), paxoskv.ErrInvalidValue},
		"empty node":            {put(ctx, "k", 1, paxoskv.TiedToNode("")), paxoskv.ErrInvalidValue},
		"no key":                {put(ctx, "k", 1, paxoskv.TiedToKey("none")), paxoskv.ErrInvalidValue},
		"passed time":           {put(ctx, "k", 1, paxoskv.Until(time.Now().Add(-time.Second))), paxoskv.ErrInvalidValue},
		"one tie of several": {put(ctx, "k", 1, paxoskv.TiedToNode(n.Name()), paxoskv.TiedToKey("free"),
			paxoskv.TiedToKey("none")), paxoskv.ErrInvalidValue},
		"key too large":           {put(ctx, make([]byte, 2<<20), 1), paxoskv.ErrTooLarge},
		"key too large, read":     {get(ctx, make([]byte, 2<<20)), paxoskv.ErrTooLarge},
		"value too large":         {put(ctx, "k", make([]byte, 16<<20)), paxoskv.ErrTooLarge},
		"too many ties":           {put(ctx, "k", 1, slices.Repeat([]paxoskv.PutOption{paxoskv.TiedToNode(n.Name())}, 65)...), paxoskv.ErrTooLarge},
		"unknown bucket":          {func() error { _, err := none.Put(ctx, "k", 1); return err }, paxoskv.ErrUnknownBucket},
		"unknown bucket, read":    {func() error { _, err := none.Get(ctx, "k"); return err }, paxoskv.ErrUnknownBucket},
		"nothing there":           {get(ctx, "k"), paxoskv.ErrNotFound},
		"nothing there, stale":    {get(ctx, "k", paxoskv.Stale()), paxoskv.ErrNotFound},
		"deadline":                {put(late, "k", 1), context.DeadlineExceeded},
		"cancelled":               {get(gone, "k"), context.Canceled},
		"resize to none":          {func() error { return paxoskv.Resize(ctx, 0) }, paxoskv.ErrRefused},
		"resize beyond nodes":     {func() error { return paxoskv.Resize(ctx, 3) }, paxoskv.ErrRefused},
		"watch of no form":        {func() error { _, err := paxoskv.Watch(ctx, func() {}); return err }, paxoskv.ErrBadTerm},
		"unknown bucket, watch":   {func() error { _, err := none.Watch(ctx, "k"); return err }, paxoskv.ErrUnknownBucket},
		"unknown bucket, all":     {func() error { _, err := none.WatchAll(ctx); return err }, paxoskv.ErrUnknownBucket},
		"while of no form":        {func() error { return <-lost(ctx, paxoskv.Default(), paxoskv.Entry{Key: func() {}}) }, paxoskv.ErrBadTerm},
		"unknown bucket, while":   {func() error { return <-lost(ctx, none, paxoskv.Entry{Key: "k"}) }, paxoskv.ErrUnknownBucket},
		"bucket that never comes": {func() error { return none.WaitForBucket(late) }, paxoskv.ErrUnknownBucket},
	} {
		t.Run(name, func(t *testing.T) { require.ErrorIs(t, c.do(), c.want) })
	}
	require.ErrorIs(t, get(ctx, "k")(), paxoskv.ErrNotFound, "nothing of it was put")
	require.ErrorContains(t, get(ctx, etf.Tuple{"job", 7})(), `{"job",7}`)
	bucket.Any(n.Name()).Bucket(bucket.DefaultBucket).Close(bucket.Learner) // as if it were about to start again
	require.ErrorIs(t, get(gone, "k")(), context.Canceled)
}

func TestUntilAcceptsDistantDeadlines(t *testing.T) {
	apptest.Store(t)
	ctx := apptest.Context(t)
	_, err := paxoskv.Put(ctx, "k", 1, paxoskv.Until(time.Unix(-1<<60, 0)))
	require.ErrorIs(t, err, paxoskv.ErrInvalidValue)
	e, err := paxoskv.Put(ctx, "k", 1, paxoskv.Until(time.Unix(1<<60, 0)))
	require.NoError(t, err)
	require.True(t, e.Ties.Until.After(time.Now()))
	_, err = paxoskv.Get(ctx, "k")
	require.NoError(t, err)
}

// If a program runs several nodes, Default is always the first that is still running.
func TestDefaultIsFirstRunningStore(t *testing.T) {
	ctx := apptest.Context(t)
	var nodes []*paxoskv.Store
	for _, name := range []string{"a", "b", "c"} {
		kv, err := paxoskv.Start(ctx, name+"@127.0.0.1", paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Cookie("secret"))
		require.NoError(t, err)
		defer kv.Close()
		nodes = append(nodes, kv)
	}
	for _, kv := range nodes {
		for range 30 {
			require.Equal(t, kv.Cluster(), paxoskv.Default().Cluster())
		}
		require.NoError(t, kv.Close())
	}
}

// Every call returns ErrClosed before a node has started and after it has stopped.
func TestCallsWithoutRunningNodeReturnErrClosed(t *testing.T) {
	closed := func(t *testing.T, kv *paxoskv.Store) {
		ctx := context.Background()
		_, err := kv.Put(ctx, "k", 1)
		require.ErrorIs(t, err, paxoskv.ErrClosed)
		_, err = kv.Get(ctx, "k")
		require.ErrorIs(t, err, paxoskv.ErrClosed)
		_, err = kv.Watch(ctx, "k")
		require.ErrorIs(t, err, paxoskv.ErrClosed)
		require.ErrorIs(t, <-lost(ctx, kv, paxoskv.Entry{Key: "k"}), paxoskv.ErrClosed)
		_, err = kv.Info(ctx, "k")
		require.ErrorIs(t, err, paxoskv.ErrClosed)
		for _, err := range kv.Keys(ctx) {
			require.ErrorIs(t, err, paxoskv.ErrClosed)
		}
		require.ErrorIs(t, kv.Resize(ctx, 1), paxoskv.ErrClosed)
		require.Zero(t, kv.Cluster())
		<-kv.Done()
		require.ErrorIs(t, kv.Err(), paxoskv.ErrClosed)
	}
	t.Run("never started", func(t *testing.T) { closed(t, paxoskv.Default()) })
	t.Run("stopped", func(t *testing.T) {
		n := apptest.Store(t)
		kv, err := paxoskv.Of(n)
		require.NoError(t, err)
		require.NoError(t, kv.Err())
		require.NoError(t, kv.Close())
		closed(t, kv)
		closed(t, paxoskv.Default())
		_, err = paxoskv.Of(n)
		require.ErrorIs(t, err, paxoskv.ErrClosed)
	})
}

// Without a quorum, a call waits until its context is canceled, or fails immediately.
func TestCallsWithoutQuorumWaitOrFailFast(t *testing.T) {
	apptest.Node(t, app.New(app.Options{Size: 3, InMemory: true}))
	kv := paxoskv.Default()
	require.NoError(t, kv.WaitForBucket(apptest.Context(t)))
	short, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	_, err := kv.Put(context.Background(), "k", 1, paxoskv.FailFast())
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	_, err = kv.Get(context.Background(), "k", paxoskv.FailFast())
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	_, err = kv.Get(short, "k")
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	_, err = kv.Put(short, "k", 1)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorContains(t, err, "1 of 3 nodes")
	require.ErrorContains(t, err, "bootstrap needs 2")
	require.ErrorContains(t, err, "start more nodes")
	for name, call := range map[string]func() error{
		"wait":    func() error { return kv.WaitForQuorum(short) },
		"session": func() error { _, err := kv.NewSession(short); return err },
		"lock":    func() error { _, err := kv.TryLock(short, "k"); return err },
		"keys": func() error {
			for _, err := range kv.Keys(short) {
				return err
			}
			return nil
		},
	} {
		err := call()
		require.ErrorIs(t, err, paxoskv.ErrNoQuorum, name)
		require.ErrorContains(t, err, "1 of 3 nodes", name)
	}
	require.False(t, kv.Cluster().Quorum)
}

// A program can wait for parts of the store before they exist, in any order.
func TestWaitsMayPrecedeStartInAnyOrder(t *testing.T) {
	ctx := apptest.Context(t)
	kv := paxoskv.Default()
	waits := make(chan error, 3)
	go func() { waits <- kv.WaitForQuorum(ctx) }()
	go func() { waits <- kv.Bucket("B").WaitForBucket(ctx) }()
	go func() {
		if err := kv.WaitForBucket(ctx); err != nil {
			waits <- err
			return
		}
		waits <- kv.WaitForQuorum(ctx)
	}()
	n := apptest.Node(t)
	for _, b := range []gen.ProcessBehavior{sup.Bucket("B"), sup.Cluster(sup.Options{Size: 1, InMemory: true}), sup.Bucket(bucket.DefaultBucket)} {
		_, err := n.Spawn("", gen.ProcessOptions{}, b)
		require.NoError(t, err)
	}
	for range cap(waits) {
		require.NoError(t, expect.Receive(t, "the end of a wait", waits))
	}
}
