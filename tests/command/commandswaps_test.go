package command

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// writerFunc is an io.Writer that passes its input to a function.
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// pausingProxy forwards one connection to a node, and returns the NAME:PORT of the proxy. When the
// node sends a message that contains marker, the proxy pauses the node, and drops that message and
// all later ones.
func pausingProxy(t *testing.T, c *cluster.Cluster, n *cluster.Node, marker string) (at string, paused *atomic.Bool) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	_, address, _ := strings.Cut(c.At(n.Number), "@")
	paused = new(atomic.Bool)
	go func() {
		client, err := l.Accept()
		l.Close()
		if err != nil {
			return
		}
		defer client.Close()
		node, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		defer node.Close()
		go io.Copy(writerFunc(func(p []byte) (int, error) {
			if bytes.Contains(p, []byte(marker)) && !paused.Swap(true) {
				n.Pause()
			}
			if paused.Load() {
				return len(p), nil
			}
			return client.Write(p)
		}), node)
		_, _ = io.Copy(node, client)
	}()
	name, _, _ := strings.Cut(n.Name, "@")
	return name + "@" + l.Addr().String(), paused
}

// The first attempt takes effect, and its node is paused before the reply arrives. The retry finds
// another rev.
func TestRetriedSwapDoesNotReportItsOwnChange(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, nodes := cluster.Start(t, 3, cluster.Setup{Silence: expect.ProductSilence})
	ctx, kv := t.Context(), cluster.JoinAsSpare(t, c)
	expect.Eventually(t, "a swap whose reply is lost", func() (bool, any) { // on a busy machine the first node may be skipped
		e, err := kv.Update(ctx, etf.Atom("k"), func(paxoskv.Entry) (any, error) { return 1, nil })
		require.NoError(t, err)
		first, paused := pausingProxy(t, c, nodes[0], "the_new_value")
		_, errs, status := cluster.Command{Cookie: c.Cookie()}.Run(t, "swap", "k", "the_new_value", "--rev", e.Rev.String(),
			"--at", first+","+c.At(2), "--timeout", "3s")
		if !paused.Load() {
			return false, errs
		}
		nodes[0].Continue()
		require.Contains(t, []int{0, 5}, status, errs)
		e, err = kv.Get(ctx, e.Key)
		require.NoError(t, err)
		require.Equal(t, etf.Atom("the_new_value"), e.Value)
		return true, nil
	})
}

func TestDeleteCommandNotifiesHolderInGo(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, _ := cluster.Start(t, 3, cluster.Setup{})
	lock, err := cluster.JoinAsSpare(t, c).Lock(t.Context(), etf.Atom("stuck"))
	require.NoError(t, err)
	defer lock.Unlock()
	said, status := cluster.Ask(t, c, c.Cookie(), []int{1}, "delete", "stuck", "--timeout", "30s")
	require.Zero(t, status, said)
	expect.Eventually(t, "the holder's notice", func() bool { return lock.Context().Err() != nil })
	require.ErrorIs(t, context.Cause(lock.Context()), paxoskv.ErrErased)
}
