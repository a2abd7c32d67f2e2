package api_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// registeredDevice is the actor of the guide to service registration. It also reports its messages.
type registeredDevice struct {
	gen.Server
	servers  paxoskv.Servers
	key      string
	messages chan etf.Term
}

func (d *registeredDevice) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	d.servers.Lock(d.key, p.Self()).Send(p, nil)
	return nil
}

func (d *registeredDevice) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	d.messages <- d.servers.DecodeMessage(message)
	switch m := d.servers.DecodeMessage(message).(type) {
	case paxoskv.MessageReply[paxoskv.Rev]:
		return m.Err
	case paxoskv.MessageLost, paxoskv.MessageDisconnected:
		d.servers.Relock(d.key, p.Self()).Send(p, nil)
	}
	return gen.ServerStatusOK
}

func TestActorRegistersAgainAfterEachLoss(t *testing.T) {
	t.Parallel()
	c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: app.Options{Logger: slog.New(slog.DiscardHandler)},
		Buckets: map[string]sup.BucketOptions{"devices": {}}})
	kv, servers := c.Store(1).Bucket("devices").Text(), paxoskv.Servers{Bucket: "devices"}.Text()
	remote, outside := servers, withoutStore(t, c, 0, 1, 2)
	remote.Node = c.Node(0).Name()

	t.Log("Relock waits until the members can reach the holder's node")
	early := apptest.Spawn(t, outside)
	remote.Relock("early", nil).Send(early, nil)
	for range 2 { // by the second refusal, the first attempt of Relock has also ended
		require.ErrorIs(t, storetest.ErrorOf(early, remote.Lock("refused", nil)), paxoskv.ErrInvalidValue)
	}
	for _, other := range []int{1, 2} {
		require.NoError(t, outside.Connect(c.Node(other).Name()))
	}
	require.NoError(t, expect.Receive(t, "a reply", early.Messages).(paxoskv.MessageReply[paxoskv.Rev]).Err)

	start := func(on node.Node, servers paxoskv.Servers, key string) (awaitRegistered func(afterLoss bool)) {
		d := &registeredDevice{servers: servers, key: key, messages: make(chan etf.Term, 100)}
		p, err := on.Spawn("", gen.ProcessOptions{}, d)
		require.NoError(t, err)
		return func(afterLoss bool) {
			t.Helper()
			for isRegistered := false; !isRegistered; {
				reply, isReply := expect.Receive(t, "a message for "+key, d.messages).(paxoskv.MessageReply[paxoskv.Rev])
				require.NoError(t, reply.Err)
				afterLoss = afterLoss && isReply
				e, _ := kv.Get(t.Context(), key)
				isRegistered = isReply && !afterLoss && e.Since == reply.Value && e.Value == p.Self()
			}
		}
	}
	awaitLocal := start(c.Node(0), servers, "local")
	awaitLocal(false)

	require.NoError(t, kv.DeleteKey(t.Context(), "local"))
	awaitLocal(true)
	c.Partition(0)
	c.Heal()
	awaitLocal(true)
	apptest.KillAndAwaitRestart(t, c.Node(0), "devices.Proposer")
	awaitLocal(true)

	awaitRemote := start(outside, remote, "remote")
	awaitRemote(false)
	require.NoError(t, c.Node(0).Disconnect(outside.Name()))
	awaitRemote(true)
}

func TestRelock(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	a, servers := apptest.Spawn(t, n), paxoskv.Servers{}
	nextReply := func() paxoskv.MessageReply[paxoskv.Rev] {
		return expect.Receive(t, "a reply", a.Messages).(paxoskv.MessageReply[paxoskv.Rev])
	}

	t.Log("two requests wait for another holder, and neither cancels the other")
	other := apptest.Spawn(t, n)
	require.NoError(t, storetest.ErrorOf(other, servers.Lock("k", nil)))
	servers.Relock("k", 1).Send(a, nil)
	servers.Relock("k", 1).Send(a, nil)
	other.Kill()
	first := nextReply()
	require.NoError(t, first.Err)
	require.Equal(t, first, nextReply())

	t.Log("a missing bucket is awaited until Unlock or the timeout")
	missing := paxoskv.Servers{Bucket: "missing"}
	missing.Relock("k", 1).Send(a, nil)
	require.ErrorIs(t, storetest.ErrorOf(a, missing.Unlock("k", paxoskv.Rev{})), paxoskv.ErrUnknownBucket)
	require.Error(t, nextReply().Err)
	missing.Timeout = time.Second
	require.ErrorIs(t, storetest.ErrorOf(a, missing.Relock("k", 1)), paxoskv.ErrUnknownBucket)

	require.NoError(t, storetest.ErrorOf(a, servers.Put("permanent", 1)))
	require.ErrorIs(t, storetest.ErrorOf(a, servers.Relock("permanent", 1)), paxoskv.ErrNeverFree)
}
