//go:build unix

package releases

import (
	"errors"
	"strconv"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

func TestTransactionsAndOlderNodes(t *testing.T) {
	release.EachOf(t, []release.Version{release.V03}, func(t *testing.T, r release.Release) {
		c, today := cluster.New(t, cluster.Setup{Disk: t.TempDir()}), cluster.Program(t)
		nodes := []*cluster.Shell{c.StartProgram(today, 1), c.StartProgram(today, 2), c.StartProgram(r.Program, 3)}
		for _, s := range nodes {
			s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		}
		const owner = "owner@127.0.0.1" // no other test has a store of this name
		ctx, kv := t.Context(), cluster.JoinAs(t, c, owner)
		expect.Eventually(t, "connections to all members", func() (bool, any) { return len(kv.Cluster().Members) == 3, kv.Cluster() })
		commit := func() error { return kv.Txn().Set("a", 1).Set("b", 1).Commit(ctx) }
		requireRefused := func(node int) {
			t.Helper()
			err := commit()
			require.ErrorIs(t, err, paxoskv.ErrRefused)
			require.ErrorContains(t, err, c.Name(node))
		}
		requireRefused(3)
		nodes[2].Kill()
		requireRefused(3)

		nodes[2] = c.StartProgram(today, 3)
		var err error
		expect.Eventually(t, "a commit", func() (bool, any) {
			err = commit()
			return !errors.Is(err, paxoskv.ErrRefused), err
		})
		require.NoError(t, err)

		// An older spare joins, and reads a key that a failed owner has locked.
		older := c.StartProgram(r.Program, 5)
		older.Expect(`get "b"`, "{ok,1}")
		b := bucket.Any(owner).Bucket(bucket.DefaultBucket)
		key, err := b.Key("locked")
		require.NoError(t, err)
		const intent = "\xfei\x01\x00\x00\x00\x00\x03\x83a\x01\x03\x83a\x02" // without a record, from 1 to 2
		_, err = b.Run(ctx, paxos.Request{Kind: paxos.Put, Key: key, Value: intent, Ties: []paxos.Tie{paxos.Mutable}}, driver.Retry)
		require.NoError(t, err)
		got, err := older.Do(`get "locked"`)
		require.NoError(t, err)
		require.Contains(t, []string{"{ok,1}", "{error,timeout}"}, got)
		older.Expect(`get "locked"`, "{ok,1}")
	})
}

// A transaction on the record of an entity may exceed the size that release 0.6 allows its own.
func TestReleasedMembersStoreIntentOfLargeRecord(t *testing.T) {
	release.EachOf(t, []release.Version{release.V06}, func(t *testing.T, r release.Release) {
		c := cluster.New(t, cluster.Setup{Disk: t.TempDir()})
		nodes := []*cluster.Shell{c.StartProgram(r.Program, 1), c.StartProgram(r.Program, 2), c.StartProgram(r.Program, 3)}
		for _, s := range nodes {
			s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		}
		ctx, kv := t.Context(), cluster.JoinAsSpare(t, c)
		expect.Eventually(t, "connections to all members", func() (bool, any) { return len(kv.Cluster().Members) == 3, kv.Cluster() })
		record := entitykey.RecordKey(etf.Atom("kind"), "a")
		for i, state := range []any{make([]byte, 3_000_000), make([]byte, 3_000_000), 7} {
			require.NoError(t, kv.Txn().Set(record, etf.Tuple{entitykey.Idle, state}).Set("receipt", i).Commit(ctx))
		}
		nodes[0].Expect(`get {paxos_kv_entity,kind,<<"a">>}`, "{ok,{idle,7}}")
	})
}

// Released nodes must resolve a read lock to the old value, although release 0.4 has none, and
// their write must make the transaction read again.
func TestReleasedNodesResolveReadLocks(t *testing.T) {
	release.EachOf(t, release.Since(release.V04), func(t *testing.T, r release.Release) {
		c := cluster.New(t, cluster.Setup{})
		nodes := []*cluster.Shell{c.StartProgram(r.Program, 1), c.StartProgram(r.Program, 2), c.StartProgram(r.Program, 3)}
		for _, s := range nodes {
			s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		}
		ctx, kv := t.Context(), cluster.JoinAsSpare(t, c).Text()
		expect.Eventually(t, "connections to all members", func() (bool, any) { return len(kv.Cluster().Members) == 3, kv.Cluster() })
		setOnReleasedNode := func(value int) {
			_, errs, status := cluster.Command{Program: r.Program, Cookie: c.Cookie()}.Run(t,
				"kv", "set", "source", strconv.Itoa(value), "--timeout", "60s", "--at", c.At(1))
			require.Zero(t, status, errs)
		}
		setOnReleasedNode(0)
		unchanged, err := kv.Set(ctx, "unchanged", "old")
		require.NoError(t, err)

		const firstWithReadLocks = 3
		attempt := 0
		require.NoError(t, kv.Transact(ctx, []any{"source", "unchanged", "absent"}, func(tx *paxoskv.Txn, read []paxoskv.Entry) error {
			attempt++
			if attempt == firstWithReadLocks {
				require.Equal(t, `{ok,<<"old">>}`, awaitValue(t, nodes[1], "unchanged"))
				nodes[2].Expect(`get <<"absent">>`, "{error,not_found}")
			}
			if attempt <= firstWithReadLocks {
				setOnReleasedNode(attempt)
			}
			tx.Set("copy", read[0].Value)
			return nil
		}))
		require.Equal(t, `{ok,<<"3">>}`, awaitValue(t, nodes[1], "copy"))
		e, err := kv.Get(ctx, "unchanged")
		require.NoError(t, err)
		require.NotEqual(t, unchanged.Rev, e.Rev, "the transaction has taken no read lock")
	})
}
