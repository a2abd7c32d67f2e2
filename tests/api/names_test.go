package api_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// selfNaming registers its argument as its name.
type selfNaming struct{ gen.Server }

func (*selfNaming) Init(p *gen.ServerProcess, args ...etf.Term) error {
	return paxoskv.Default().Register(p.Context(), args[0], p.Self())
}

func TestNameBelongsToOneProcessUntilItIsFreed(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, ctx, name := apptest.Cluster(t, 3), apptest.Context(t), etf.Tuple{"worker", 7}
	first, err := c.Node(0).Spawn("", gen.ProcessOptions{}, &selfNaming{}, name)
	require.NoError(t, err)
	second := apptest.Spawn(t, c.Node(1))
	storetest.AwaitName(t, c.Store(2), name, first.Self(), paxoskv.Stale())
	require.ErrorIs(t, c.Store(1).Register(ctx, name, second.Self()), paxoskv.ErrNameTaken)

	first.Kill()
	require.NoError(t, c.Store(0).Register(ctx, name, apptest.Spawn(t, c.Node(0)).Self()), "as after a restart by a supervisor")
	require.NoError(t, c.Store(2).Unregister(ctx, name))
	require.NoError(t, c.Store(1).Register(ctx, name, second.Self()))
	storetest.AwaitName(t, c.Store(2), name, second.Self(), paxoskv.Stale())

	require.NoError(t, c.Store(1).Unregister(ctx, name))
	require.NoError(t, c.Store(1).Unregister(ctx, name))
	_, err = c.Store(0).Whereis(ctx, name)
	require.ErrorIs(t, err, paxoskv.ErrNotFound)
	require.True(t, second.IsAlive())

	require.ErrorIs(t, c.Store(0).Register(ctx, name, first.Self()), paxoskv.ErrInvalidValue)
	require.ErrorIs(t, c.Store(0).Register(ctx, name, second.Self()), paxoskv.ErrInvalidValue)
	require.ErrorIs(t, c.Store(1).Register(ctx, func() {}, second.Self()), paxoskv.ErrBadTerm)
}

func TestNameIsRegisteredAgainAfterPartition(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	kept, loser, winner := apptest.Spawn(t, c.Node(0)), apptest.Spawn(t, c.Node(0)), apptest.Spawn(t, c.Node(1))
	require.NoError(t, c.Store(0).Register(ctx, "kept", kept.Self()))
	require.NoError(t, c.Store(0).Register(ctx, "contested", loser.Self()))
	kept.MonitorProcess(loser.Self())
	loser.Do(t, func(p *gen.ServerProcess) (etf.Term, error) { p.SetTrapExit(true); return nil, nil })

	c.Partition(0)
	storetest.AwaitName(t, c.Store(1), "kept", etf.Pid{})
	storetest.AwaitName(t, c.Store(1), "contested", etf.Pid{})
	require.NoError(t, c.Store(1).Register(ctx, "contested", winner.Self()))
	c.Heal()

	storetest.AwaitName(t, c.Store(2), "kept", kept.Self())
	require.Equal(t, "name_conflict", expect.Receive(t, "the exit signal", loser.Messages).(gen.MessageExit).Reason)
	require.Equal(t, "kill", expect.Receive(t, "the loser is killed", kept.Messages).(gen.MessageDown).Reason)
	storetest.AwaitName(t, c.Store(0), "contested", winner.Self())
}

func TestManyNamesReturnAfterPartition(t *testing.T) {
	parts.Long(t)
	const names, callers = 2000, 50
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	pid := apptest.Spawn(t, c.Node(0)).Self()
	var all errgroup.Group
	all.SetLimit(callers)
	for name := range names {
		all.Go(func() error { return c.Store(0).Register(ctx, name, pid) })
	}
	require.NoError(t, all.Wait())

	c.Partition(0)
	storetest.AwaitName(t, c.Store(1), names-1, etf.Pid{})
	c.Heal()
	for name := range names {
		storetest.AwaitName(t, c.Store(1), name, pid)
	}
}
