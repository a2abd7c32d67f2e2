// Package apptest starts in-process ergo nodes for tests, with or without the store, and actors
// that make calls and collect messages.
//
// Each node stops when its test finishes. A test that uses Ready or paxoskv.Default must not run in
// parallel. Parallel tests get their store from Handle or Cluster.
package apptest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

var serial atomic.Int64

// Node starts a node with the given applications on a free loopback port, without EPMD and with the
// silence timeout expect.Silence. It stops the node when the test finishes.
func Node(t testing.TB, apps ...gen.ApplicationBehavior) node.Node {
	t.Helper()
	n, err := TryNode(t, apps...)
	require.NoError(t, err)
	return n
}

// TryNode is like Node, but returns the error if an application fails to start.
func TryNode(t testing.TB, apps ...gen.ApplicationBehavior) (node.Node, error) {
	t.Helper()
	wire, n, err := dist.Start(context.Background(), fmt.Sprintf("test%d@127.0.0.1", serial.Add(1)),
		node.Options{Applications: apps, System: node.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: "apptest", EPMD: dist.EPMD{Off: true}, Silence: expect.Silence,
			Log: slog.New(slog.NewTextHandler(io.Discard, nil))})
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() {
		n.Stop()
		wire.Stop()
	})
	return n, nil
}

// Store starts a single-node cluster and waits for a quorum.
func Store(t testing.TB) node.Node {
	t.Helper()
	n := Node(t, app.New(app.Options{Size: 1, InMemory: true}))
	Handle(t, n)
	return n
}

// Handle waits until a node has a quorum and the default bucket, and returns its store.
func Handle(t testing.TB, n node.Node) *paxoskv.Store {
	t.Helper()
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	awaitReady(t, kv)
	return kv
}

// Stores starts n stores concurrently, because each may wait for the others. It closes them when
// the test finishes.
func Stores(t testing.TB, n int, start func(i int) (*paxoskv.Store, error)) []*paxoskv.Store {
	t.Helper()
	stores, errs := make([]*paxoskv.Store, n), make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			stores[i], errs[i] = start(i)
			if errs[i] == nil {
				t.Cleanup(func() { _ = stores[i].Close() })
			}
		})
	}
	all.Wait()
	require.NoError(t, errors.Join(errs...))
	return stores
}

// Ready waits for a quorum and the default bucket.
func Ready(t testing.TB) {
	t.Helper()
	awaitReady(t, paxoskv.Default())
}

func awaitReady(t testing.TB, kv *paxoskv.Store) {
	t.Helper()
	ctx := Context(t)
	require.NoError(t, kv.WaitForBucket(ctx))
	require.NoError(t, kv.WaitForQuorum(ctx))
}

// contextTimeout exceeds expect.Timeout, because a test may make thousands of calls with one
// context. The race detector on a loaded machine slows such a test a hundredfold.
const contextTimeout = 5 * expect.Timeout

// Context returns a context that is canceled after contextTimeout or when the test finishes.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), contextTimeout)
	t.Cleanup(cancel)
	return ctx
}

// WaitExit waits until a process has exited.
func WaitExit(t testing.TB, n node.Node, pid etf.Pid) {
	t.Helper()
	expect.Eventually(t, "the process exits", func() bool { return n.ProcessByPid(pid) == nil })
}

// KillAndAwaitRestart kills a registered process and waits until its supervisor has restarted it.
func KillAndAwaitRestart(t testing.TB, n node.Node, name string) {
	t.Helper()
	old := n.ProcessByName(name)
	old.Kill()
	expect.Eventually(t, name+" runs again", func() bool {
		p := n.ProcessByName(name)
		return p != nil && p.Self() != old.Self() && p.IsAlive()
	})
}

// WaitNameFree waits until a name can be registered. ergo removes a process before it unregisters
// the name, so the only check is to try.
func WaitNameFree(t testing.TB, n node.Node, name string) {
	t.Helper()
	expect.Eventually(t, name+" is free", func() bool { return n.RegisterName(name, etf.Pid{}) == nil })
	require.NoError(t, n.UnregisterName(name))
}
