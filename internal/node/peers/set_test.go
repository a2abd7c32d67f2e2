package peers

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestSyncKeepsLinkOnReconnectAndReplacesItOnRestart(t *testing.T) {
	f := newFixture(t, withFrames)
	first := f.set.linkTo(remoteID.Name)
	connected, changed := f.set.Sync()
	require.Empty(t, connected)
	require.False(t, changed)

	connected, _ = f.connect(Connection{Creation: 7, Serial: 2})
	require.Equal(t, []string{remoteID.Name}, connected)
	require.Same(t, first, f.set.linkTo(remoteID.Name))

	connected, _ = f.connect(Connection{Creation: 8, Serial: 3})
	require.Equal(t, []string{remoteID.Name}, connected)
	require.NotSame(t, first, f.set.linkTo(remoteID.Name))
	require.True(t, first.isClosed())
	require.Equal(t, map[string]Connection{remoteID.Name: {8, 3}}, f.set.Connections())

	_, changed = f.connect(Connection{}) // the node still lists the peer
	require.True(t, changed)
	require.False(t, f.set.Has(remoteID.Name))
}

func TestClosedSetOfStoppedNodeStaysEmpty(t *testing.T) {
	f := newFixture(t, withFrames)
	l := f.set.linkTo(remoteID.Name)
	f.stopped = true
	f.set.Close()
	require.True(t, l.isClosed())
	f.set.Sync()
	require.Empty(t, f.set.Connections())
}

func TestMessagesForDisconnectedPeerAreDropped(t *testing.T) {
	f := newFixture(t, withFrames)
	f.set.Enqueue("other@host", new(urgentMessage(1)))
	f.set.Send("other@host", etf.Pid{}, etf.Atom("x"), 0)
	require.EqualValues(t, 2, f.stats.Dropped.Load())
	require.ErrorIs(t, <-f.set.Deliver(etf.Pid{Node: "other@host"}, etf.Atom("x"), 0), status.ErrClosed)
}

func TestDeliverReportsFullQueueAndThenSuccess(t *testing.T) {
	f := newFixture(t, withFrames)
	to := etf.Pid{Node: etf.Atom(remoteID.Name)}
	f.backlog.Store(maxTransportBacklog + 1)
	first := f.set.Deliver(to, "first", testOutboxLimit)
	require.ErrorIs(t, <-f.set.Deliver(to, "second", 0), status.ErrBusy)
	require.Empty(t, first)
	f.backlog.Store(0)
	require.NoError(t, expect.Receive(t, "the result", first))
	require.Equal(t, delivery{to: to, term: "first"}, <-f.service.sent)
}

func TestLargeTermsDoNotDisplaceSmallOnes(t *testing.T) {
	f := newFixture(t, withFrames)
	to := etf.Pid{Node: etf.Atom(remoteID.Name)}
	f.backlog.Store(maxTransportBacklog + 1)
	require.True(t, f.set.Send(remoteID.Name, to, "large", testOutboxLimit))
	require.False(t, f.set.Send(remoteID.Name, to, "dropped", MaxSmallBytes+1))
	require.True(t, f.set.Send(remoteID.Name, to, "small", MaxSmallBytes))
	f.backlog.Store(0)
	for _, want := range []string{"large", "small"} {
		require.Equal(t, delivery{to: to, term: want}, expect.Receive(t, want, f.service.sent))
	}
}

func TestStoppingNodeSendsNothingToLocalProcesses(t *testing.T) {
	f := newFixture(t, withFrames)
	to := etf.Pid{Node: etf.Atom(localID.Name), ID: 2000, Creation: 7}
	f.set.Send(localID.Name, to, "one", 0)
	require.NoError(t, <-f.set.Deliver(to, "two", 0))
	require.Len(t, f.service.sent, 2)

	f.stopped = true
	f.set.Send(localID.Name, to, "three", 0)
	require.ErrorIs(t, <-f.set.Deliver(to, "four", 0), status.ErrClosed)
	require.Len(t, f.service.sent, 2)
	require.EqualValues(t, 1, f.stats.Dropped.Load())
}
