package api_test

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
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// These tests use a text key with a named byte type, which has two forms.

var addressKey = etf.Tuple{"lease", net.IP{10, 0, 0, 7}}

// partitionedActor is on node 0 of three, which can lose its quorum. Its requests never time out.
type partitionedActor struct {
	*apptest.Actor
	servers paxoskv.Servers
	cluster *paxoskvtest.Cluster
	kv      *paxoskv.Store
}

func startPartitionedActor(t *testing.T) partitionedActor {
	c := paxoskvtest.Start(t, 3)
	return partitionedActor{apptest.Spawn(t, c.Node(0)), paxoskv.Servers{Timeout: time.Hour}.Text(), c, c.Store(0).Text()}
}

func (a partitionedActor) loseQuorum(t *testing.T) {
	a.cluster.Partition(0)
	expect.Eventually(t, "no quorum", func() bool { return !a.kv.Cluster().Quorum })
}

// awaitTextMessage returns the actor's next message of a type, and discards those before it.
func awaitTextMessage[T any](t *testing.T, a partitionedActor) T {
	t.Helper()
	for {
		if m, ok := a.servers.DecodeMessage(expect.Receive(t, "a message", a.Messages)).(T); ok {
			return m
		}
	}
}

// acknowledge sends a request, and fails the test unless it succeeds in time.
func (a partitionedActor) acknowledge(t *testing.T, r paxoskv.Request[struct{}]) {
	t.Helper()
	result := make(chan error, 1)
	go func() {
		_, err := r.Call(a)
		result <- err
	}()
	require.NoError(t, expect.Receive(t, "the reply", result))
}

func TestNamedBytesWatchLossWithoutQuorum(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	a := startPartitionedActor(t)
	lease, err := a.kv.Put(apptest.Context(t), addressKey, "me", paxoskv.TTL(3*time.Second))
	require.NoError(t, err)
	a.loseQuorum(t)
	a.acknowledge(t, a.servers.WatchLoss(lease))
	require.Equal(t, lease.Rev, awaitTextMessage[paxoskv.MessageLost](t, a).Rev)
}

func TestNamedBytesWatchWithoutQuorum(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for name, watch := range map[string]func(paxoskv.Servers, any) paxoskv.Request[struct{}]{
		"key": paxoskv.Servers.Watch, "prefix": paxoskv.Servers.WatchPrefix,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, ctx := startPartitionedActor(t), apptest.Context(t)
			a.loseQuorum(t)
			a.acknowledge(t, watch(a.servers, addressKey))
			other := a.cluster.Store(1).Text()
			_, err := other.Set(ctx, addressKey, 1)
			require.NoError(t, err)
			a.cluster.Heal()

			var kinds []paxoskv.EventKind
			readUntil := func(last paxoskv.EventKind) {
				for kind := paxoskv.Behind; kind != last; {
					kind = awaitTextMessage[paxoskv.MessageEvent](t, a).Kind
					if kind != paxoskv.Behind {
						kinds = append(kinds, kind)
					}
				}
			}
			readUntil(paxoskv.Current)
			require.NoError(t, other.DeleteKey(ctx, addressKey))
			readUntil(paxoskv.Erased)
			require.Equal(t, []paxoskv.EventKind{paxoskv.Chosen, paxoskv.Current, paxoskv.Erased}, kinds)
		})
	}
}

func TestNamedBytesWatchOfPermanentKeyWithoutQuorum(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	a, ctx := startPartitionedActor(t), apptest.Context(t)
	_, err := a.kv.Put(ctx, addressKey, 1)
	require.NoError(t, err)
	a.loseQuorum(t)
	events, err := a.kv.Watch(ctx, addressKey)
	require.NoError(t, err)
	require.Equal(t, paxoskv.Chosen, (<-events).Kind)
	require.Equal(t, paxoskv.Current, (<-events).Kind)
}

// A handle without Text encodes the key as a text handle of release 0.4 does.
func TestNamedBytesWatchOfOldPermanentKeyWithoutQuorum(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	a := startPartitionedActor(t)
	_, err := a.cluster.Store(0).Put(apptest.Context(t), etf.Tuple{[]byte("lease"), addressKey[1]}, 1)
	require.NoError(t, err)
	a.loseQuorum(t)
	a.acknowledge(t, a.servers.Watch(addressKey))
	require.Equal(t, paxoskv.Chosen, awaitTextMessage[paxoskv.MessageEvent](t, a).Kind)
	require.Equal(t, paxoskv.Current, awaitTextMessage[paxoskv.MessageEvent](t, a).Kind)
}

func TestNamedBytesUnlockCancelsLock(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for name, prepare := range map[string]func(partitionedActor, *testing.T){
		"with_quorum": func(partitionedActor, *testing.T) {}, "without_quorum": partitionedActor.loseQuorum,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startPartitionedActor(t)
			_, err := a.cluster.Store(1).Text().Lock(apptest.Context(t), addressKey)
			require.NoError(t, err)
			prepare(a, t)
			a.servers.Lock(addressKey, nil).Send(a, nil)
			a.servers.Unlock(addressKey, paxoskv.Rev{}).Send(a, nil)
			require.ErrorContains(t, awaitTextMessage[paxoskv.MessageReply[paxoskv.Rev]](t, a).Err, "canceled")
		})
	}
}
