// Package storetest has the fixtures for the tests of the Go API and of the gen_server requests:
// clusters of nodes from paxoskv.Start, helpers for those of package paxoskvtest, and access to
// what package paxoskv does not export.
package storetest

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// WithSpare starts three members and a spare.
func WithSpare(t *testing.T) *paxoskvtest.Cluster {
	parts.Long(t)
	return apptest.ClusterWith(t, 4, paxoskvtest.Options{Store: app.Options{Size: 3}})
}

// WaitersOn returns the number of clients that are queued on the given nodes.
func WaitersOn(c *paxoskvtest.Cluster, nodes ...int) (n int) {
	for _, i := range nodes {
		n += bucket.OfNode(c.Node(i)).Driver.Waiters()
	}
	return n
}

// AwaitTombstones waits until a member stores a number of tombstones.
func AwaitTombstones(t *testing.T, c *paxoskvtest.Cluster, member, want int) {
	t.Helper()
	expect.Eventually(t, "the number of tombstones", func() (bool, any) {
		var got int
		bucket.OfNode(c.Node(member)).Driver.View(func(v machine.View) { _, got, _ = v.Held() })
		return got == want, got
	})
}

// PutVersions stores versions of a Config, each with its number as the value.
func PutVersions(t *testing.T, kv *paxoskv.Store, key string, versions ...int) {
	t.Helper()
	for _, v := range versions {
		_, err := kv.Put(apptest.Context(t), etf.Tuple{etf.Atom("config"), key, v}, v)
		require.NoError(t, err)
	}
}

// AwaitName waits until name resolves to want, or to nothing if want is the zero pid.
func AwaitName(t *testing.T, kv *paxoskv.Store, name any, want etf.Pid, opts ...paxoskv.GetOption) {
	t.Helper()
	expect.Eventually(t, "the name resolves", func() (bool, any) {
		pid, err := kv.Whereis(apptest.Context(t), name, opts...)
		if err != nil {
			require.ErrorIs(t, err, paxoskv.ErrNotFound)
		}
		return pid == want, pid
	})
}

// HoldAndExit registers a name for a process on a node, as soon as it is free, and kills that
// process.
func HoldAndExit(t *testing.T, c *paxoskvtest.Cluster, on int, name any) {
	t.Helper()
	AwaitName(t, c.Store(on), name, etf.Pid{})
	p := apptest.Spawn(t, c.Node(on))
	require.NoError(t, c.Store(on).Register(apptest.Context(t), name, p.Self()))
	p.Kill()
	AwaitName(t, c.Store(on), name, etf.Pid{})
}
