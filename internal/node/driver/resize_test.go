package driver

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func resize(d *Driver, ctx context.Context, size int) error {
	ended := make(chan error, 1)
	d.Resize(ctx, size, func(err error) { ended <- err })
	return <-ended
}

func unmerged(d *Driver) (names []string) {
	d.View(func(m machine.View) { names = paxos.Names(m.Unmerged()) })
	return names
}

func TestResizeReturnsIfNodeStopsConcurrently(t *testing.T) {
	t.Parallel()
	for range 200 {
		d, _, _ := newDriver(t, 3)
		ended := make(chan error, 1)
		go d.Resize(context.Background(), 4, func(err error) { ended <- err })
		go d.Close()
		err := expect.Receive(t, "the result of the resize", ended) // this one is in no cluster
		require.True(t, errors.Is(err, status.ErrClosed) || errors.Is(err, status.ErrRefused), err)
	}
}

// The members vote again only after they have merged.
func TestResizeReturnsWithQuorumRestored(t *testing.T) {
	t.Parallel()
	_, nodes := newCluster(t, 3, 5)
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	defer cancel()
	for _, size := range []int{4, 5} {
		require.NoError(t, resize(nodes[0], ctx, size))
		require.True(t, nodes[0].Quorum(), size)
	}
}

// The resize waits while that member is connected, and is refused otherwise. Both errors name the
// member.
func TestUnmergedMemberBlocksResize(t *testing.T) {
	t.Parallel()
	net, nodes := newCluster(t, 4, 4)
	silent := nodes[3]
	for _, d := range nodes[:3] {
		net.SetMute(d, silent, true)
	}
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	defer cancel()
	require.NoError(t, resize(nodes[0], ctx, 5))
	expect.Eventually(t, "a quorum", nodes[0].Quorum)
	require.Equal(t, []string{silent.name}, unmerged(nodes[0]))
	short, cancelShort := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancelShort()
	err := resize(nodes[0], short, 4)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NotErrorIs(t, err, status.ErrIndeterminate)
	require.ErrorContains(t, err, silent.name)
	for _, d := range nodes[:3] {
		net.SetCut(d, silent, true)
	}
	err = resize(nodes[0], ctx, 4)
	require.ErrorIs(t, err, status.ErrRefused)
	require.ErrorContains(t, err, silent.name)
	require.ErrorContains(t, err, "the size remains 5")

	for _, d := range nodes[:3] {
		net.SetMute(d, silent, false)
		net.SetCut(d, silent, false)
	}
	merged := func() bool { return len(unmerged(nodes[0])) == 0 }
	expect.Eventually(t, "all members to merge", merged)
	require.NoError(t, resize(nodes[0], ctx, 4))
	expect.Eventually(t, "all members to merge", merged)
}

// The members stop responding without disconnecting, and resume after the timeout.
func TestTimedOutResizeHasNoLaterEffect(t *testing.T) {
	t.Parallel()
	net, nodes := newCluster(t, 3, 3)
	mute := func(yes bool) {
		net.SetMute(nodes[0], nodes[1], yes)
		net.SetMute(nodes[0], nodes[2], yes)
	}
	mute(true)
	short, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	err := resize(nodes[0], short, 4)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NotErrorIs(t, err, status.ErrIndeterminate)
	require.ErrorContains(t, err, "the size remains 3")
	target := -1
	nodes[0].View(func(v machine.View) { target = v.Target() })
	require.Zero(t, target)
	mute(false)

	ctx, cancelAll := context.WithTimeout(context.Background(), expect.Timeout)
	defer cancelAll()
	before, _, _ := nodes[0].Membership()
	require.NoError(t, resize(nodes[0], ctx, 3), "the size that it has")
	after, _, _ := nodes[0].Membership()
	require.Equal(t, before.Epoch, after.Epoch)
}

// The caller that cancels gets ErrIndeterminate, because the resize continues.
func TestSharedResizeSurvivesOneCancellation(t *testing.T) {
	t.Parallel()
	net, nodes := newCluster(t, 3, 3)
	net.SetMute(nodes[0], nodes[1], true)
	net.SetMute(nodes[0], nodes[2], true)
	ctx, cancel := context.WithCancel(context.Background())
	first, second := make(chan error, 1), make(chan error, 1)
	nodes[0].Resize(ctx, 4, func(err error) { first <- err })
	nodes[0].Resize(context.Background(), 4, func(err error) { second <- err })
	cancel()
	err := expect.Receive(t, "the end of the first", first)
	require.ErrorIs(t, err, status.ErrIndeterminate)
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorContains(t, err, "continues")
	net.SetMute(nodes[0], nodes[1], false)
	net.SetMute(nodes[0], nodes[2], false)
	require.NoError(t, expect.Receive(t, "the end of the second", second))

	nodes[0].Resize(context.Background(), 5, func(err error) { first <- err })
	require.NoError(t, expect.Receive(t, "a later resize", first))
}

func TestResizeSupersedesPendingResize(t *testing.T) {
	t.Parallel()
	net, nodes := newCluster(t, 3, 3)
	mute := func(yes bool) {
		net.SetMute(nodes[0], nodes[1], yes)
		net.SetMute(nodes[0], nodes[2], yes)
	}
	mute(true)
	first, second := make(chan error, 1), make(chan error, 1)
	nodes[0].Resize(context.Background(), 4, func(err error) { first <- err })
	nodes[0].Resize(context.Background(), 5, func(err error) { second <- err })
	err := expect.Receive(t, "the end of the first", first)
	require.ErrorIs(t, err, status.ErrRefused)
	require.ErrorContains(t, err, "another resize")
	mute(false)
	require.NoError(t, expect.Receive(t, "the end of the second", second))
}
