package proposer_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestReclaimRequests(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, ctx := apptest.Cluster(t, 2), apptest.Context(t)
	a, keeper := newLockClient(t, c.Node(0), c.Node(0)), apptest.Spawn(t, c.Node(0))
	first := etf.List{option("registration", keeper.Self())}
	again := append(etf.List{etf.Atom("reclaim")}, first...)
	erase := func() {
		e, err := c.Store(0).Get(ctx, coord.NameKey("name"))
		require.NoError(t, err)
		require.NoError(t, c.Store(0).Release(ctx, e))
	}
	require.Equal(t, "{error,erased}", a.call("register", "name", a.Self(), again), "it has never had the name")
	rev := granted(t, a.send("register", "name", a.Self(), first))
	require.Equal(t, rev, granted(t, a.send("register", "name", a.Self(), again)))
	erase()
	require.NotEqual(t, rev, granted(t, a.send("register", "name", a.Self(), again)))
	erase()
	storetest.HoldAndExit(t, c, 1, "name")
	require.Equal(t, "{error,erased}", a.call("register", "name", a.Self(), again))
	require.Contains(t, a.call("register", "name", a.Self(), again[:1]), "need the option registration")

	// Names that are unregistered leave nothing behind, with or without an anchor.
	for _, client := range []lockClient{a, newLockClient(t, c.Node(0), c.Node(1))} {
		granted(t, client.send("register", "other", client.Self(), etf.List{}))
		require.Equal(t, "ok", client.call("unregister", "other", etf.List{}))
		storetest.AwaitTombstones(t, c, 0, 0)
		require.Empty(t, client.Messages, "an unregistered name is no conflict")
	}
}

// While a spare is partitioned, the members collect tombstones. Its process registers some names on
// its own node, and the others through a member.
func TestNamesOfSpareReturnOnlyIfUndisputed(t *testing.T) {
	t.Parallel()
	c, none := storetest.WithSpare(t), etf.List{}
	spare, member := 0, 0
	for i := range 4 {
		bucket.OfNode(c.Node(i)).Driver.View(func(v machine.View) {
			if v.Config().Has(v.Self()) {
				member = i
			} else {
				spare = i
			}
		})
	}
	local, remote := newLockClient(t, c.Node(spare), c.Node(spare)), newLockClient(t, c.Node(spare), c.Node(member))
	for _, client := range []lockClient{local, remote} {
		for _, fate := range []string{"kept", "lost"} {
			granted(t, client.send("register", etf.Tuple{fate, client.Self()}, client.Self(), none))
		}
	}

	c.Partition(spare)
	for _, client := range []lockClient{local, remote} {
		storetest.HoldAndExit(t, c, member, etf.Tuple{"lost", client.Self()})
		storetest.AwaitName(t, c.Store(member), etf.Tuple{"kept", client.Self()}, etf.Pid{})
	}
	storetest.AwaitTombstones(t, c, member, 2)
	c.Heal()

	for _, client := range []lockClient{local, remote} {
		lost := etf.Tuple{"lost", client.Self()}
		conflict := expect.Receive(t, "the conflict", client.Messages)
		require.Equal(t, "{paxos_kv,'PaxosKV',{name_conflict,"+term.Format(lost)+",undefined}}", term.Format(conflict))
		require.Zero(t, paxoskv.DecodeMessage(conflict).(paxoskv.MessageNameConflict).Other)
		storetest.AwaitName(t, c.Store(member), etf.Tuple{"kept", client.Self()}, client.Self())
		storetest.AwaitName(t, c.Store(member), lost, etf.Pid{})
	}
}
