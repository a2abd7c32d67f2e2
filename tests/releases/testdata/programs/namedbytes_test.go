package programs

import (
	"net"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// These programs use a text key with a named byte type, which has two forms since release 0.6.

var leaseKey = etf.Tuple{"lease", net.IP{10, 0, 0, 7}}

// textActor is an actor on node 0 of a cluster of three. Its requests never time out.
type textActor struct {
	*apptest.Actor
	servers paxoskv.Servers
	cluster *paxoskvtest.Cluster
	kv      *paxoskv.Store
}

func startTextActor(t *testing.T) textActor {
	c := paxoskvtest.Start(t, 3)
	return textActor{apptest.Spawn(t, c.Node(0)), paxoskv.Servers{Timeout: time.Hour}.Text(), c, c.Store(0).Text()}
}

func (a textActor) loseQuorum(t *testing.T) {
	a.cluster.Partition(0)
	expect.Eventually(t, "no quorum", func() bool { return !a.kv.Cluster().Quorum })
}

// nextMessage returns the actor's next message of a type, and discards those before it.
func nextMessage[T any](t *testing.T, a textActor) T {
	t.Helper()
	for {
		if m, ok := a.servers.DecodeMessage(expect.Receive(t, "a message", a.Messages)).(T); ok {
			return m
		}
	}
}

// acknowledge sends a request, and fails the test unless it succeeds in time.
func (a textActor) acknowledge(t *testing.T, r paxoskv.Request[struct{}]) {
	t.Helper()
	result := make(chan error, 1)
	go func() {
		_, err := r.Call(a)
		result <- err
	}()
	require.NoError(t, expect.Receive(t, "the reply", result))
}

func TestNamedBytesWatchLossWithoutQuorum(t *testing.T) {
	brokenIn(t, "0.6")
	a := startTextActor(t)
	lease, err := a.kv.Put(testContext(t), leaseKey, "me", paxoskv.TTL(3*time.Second))
	require.NoError(t, err)
	a.loseQuorum(t)
	a.acknowledge(t, a.servers.WatchLoss(lease))
	require.Equal(t, lease.Rev, nextMessage[paxoskv.MessageLost](t, a).Rev)
}

func TestNamedBytesWatchWithoutQuorum(t *testing.T) {
	brokenIn(t, "0.6")
	for name, watch := range map[string]func(paxoskv.Servers, any) paxoskv.Request[struct{}]{
		"key": paxoskv.Servers.Watch, "prefix": paxoskv.Servers.WatchPrefix,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, ctx := startTextActor(t), testContext(t)
			a.loseQuorum(t)
			a.acknowledge(t, watch(a.servers, leaseKey))
			other := a.cluster.Store(1).Text()
			_, err := other.Set(ctx, leaseKey, 1)
			require.NoError(t, err)
			a.cluster.Heal()

			var kinds []paxoskv.EventKind
			readUntil := func(last paxoskv.EventKind) {
				for kind := paxoskv.Behind; kind != last; {
					kind = nextMessage[paxoskv.MessageEvent](t, a).Kind
					if kind != paxoskv.Behind {
						kinds = append(kinds, kind)
					}
				}
			}
			readUntil(paxoskv.Current)
			require.NoError(t, other.DeleteKey(ctx, leaseKey))
			readUntil(paxoskv.Erased)
			require.Equal(t, []paxoskv.EventKind{paxoskv.Chosen, paxoskv.Current, paxoskv.Erased}, kinds)
		})
	}
}

func TestNamedBytesWatchOfPermanentKeyWithoutQuorum(t *testing.T) {
	brokenIn(t, "0.6")
	a, ctx := startTextActor(t), testContext(t)
	_, err := a.kv.Put(ctx, leaseKey, 1)
	require.NoError(t, err)
	a.loseQuorum(t)
	events, err := a.kv.Watch(ctx, leaseKey)
	require.NoError(t, err)
	require.Equal(t, paxoskv.Chosen, (<-events).Kind)
	require.Equal(t, paxoskv.Current, (<-events).Kind)
}

// A handle without Text encodes the key as a text handle of release 0.4 does.
func TestNamedBytesWatchOfOldPermanentKeyWithoutQuorum(t *testing.T) {
	brokenIn(t, "0.5")
	a := startTextActor(t)
	_, err := a.cluster.Store(0).Put(testContext(t), etf.Tuple{[]byte("lease"), leaseKey[1]}, 1)
	require.NoError(t, err)
	a.loseQuorum(t)
	a.acknowledge(t, a.servers.Watch(leaseKey))
	require.Equal(t, paxoskv.Chosen, nextMessage[paxoskv.MessageEvent](t, a).Kind)
	require.Equal(t, paxoskv.Current, nextMessage[paxoskv.MessageEvent](t, a).Kind)
}

func TestNamedBytesUnlockCancelsLock(t *testing.T) {
	brokenIn(t, "0.6")
	for name, prepare := range map[string]func(textActor, *testing.T){
		"with_quorum": func(textActor, *testing.T) {}, "without_quorum": textActor.loseQuorum,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startTextActor(t)
			_, err := a.cluster.Store(1).Text().Lock(testContext(t), leaseKey)
			require.NoError(t, err)
			prepare(a, t)
			a.servers.Lock(leaseKey, nil).Send(a, nil)
			a.servers.Unlock(leaseKey, paxoskv.Rev{}).Send(a, nil)
			require.ErrorContains(t, nextMessage[paxoskv.MessageReply[paxoskv.Rev]](t, a).Err, "canceled")
		})
	}
}
