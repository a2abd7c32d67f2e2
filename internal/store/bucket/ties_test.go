package bucket_test

import (
	"context"
	"errors"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// linked is a store with a distribution that reports creations, and a monitor.
func linked(t *testing.T) (*buckettest.Host, *drivertest.Links, *drivertest.Monitor) {
	host, l, m := buckettest.Alone(t, driver.Options{}), &drivertest.Links{}, &drivertest.Monitor{}
	host.Driver.SetTransport(l)
	host.Driver.SetMonitor(m)
	return host, l, m
}

// A put is rejected if it is tied to an unconnected node, an exited process, or another incarnation
// of a node.
func TestInvalidTiesAreRejected(t *testing.T) {
	host, l, m := linked(t)
	process, err := bucket.TieToPID(etf.Pid{Node: "e@host", ID: 5, Creation: 7})
	require.NoError(t, err)
	another, err := bucket.TieToKey("another")
	require.NoError(t, err)
	refused := func(ties []paxos.Tie, why string) {
		t.Helper()
		_, err := bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "k", Value: 1, Ties: ties})
		require.ErrorIs(t, err, status.ErrInvalidValue)
		require.ErrorContains(t, err, why)
	}
	refused(buckettest.Nodes("e@host"), "not connected")
	refused([]paxos.Tie{process}, "not connected")
	refused([]paxos.Tie{another}, "does not exist")
	successor, err := bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "another", Value: 1})
	require.NoError(t, err)
	another.Rev = successor.Rev
	another.Rev.Counter--
	refused([]paxos.Tie{another}, "its rev is")
	l.Set("e@host", 8, 1)
	host.Node.Connect(host.Driver, "e@host")
	refused([]paxos.Tie{process}, "another incarnation")
	l.Set("e@host", 7, 2)
	host.Node.Connect(host.Driver, "e@host")
	m.Dead = true
	refused([]paxos.Tie{process}, "not alive")
	m.Dead = false
	toNode := paxos.Tie{Kind: paxos.TieNode, Node: "e@host"}
	a, err := bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "k", Value: 1, Ties: []paxos.Tie{process, toNode}})
	require.NoError(t, err)
	toNode.Creation = 7
	require.Equal(t, []paxos.Tie{process, toNode}, a.Ties)

	// The only member is connected to another incarnation of the node.
	require.ErrorContains(t, bucket.CheckConnected(t.Context(), host.Store, paxos.Tie{Kind: paxos.TieNode, Node: "e@host", Creation: 6}), "1 of 1 members")
}

func TestTieChecksAreCanceledWithContext(t *testing.T) {
	host, l, _ := linked(t)
	l.OnDial = func(context.Context, string) error {
		<-t.Context().Done() // only the context of the put can cancel it
		return errors.New("over")
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	put := bucket.BeginPut(ctx, host.Bucket, bucket.Query{Key: "k", Value: 1, Ties: buckettest.Nodes("e@host")}, bucket.Sender{})
	cancel(errGone)
	_, err := put.Wait(ctx)
	require.ErrorIs(t, err, errGone)
}

// Of one sender's pipelined puts to a key the first wins, even if its goroutine runs last and a put
// in between fails.
func TestPipelinedPutsKeepTheirOrder(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	_, err := bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "first use", Value: 0})
	require.NoError(t, err)
	from := bucket.Sender{Order: new(bucket.PutOrder), PID: etf.Pid{Node: "e@host", ID: 1}}
	begin := func(key string, ties []paxos.Tie) *bucket.PendingPut {
		return bucket.BeginPut(t.Context(), host.Bucket, bucket.Query{Key: key, Value: 1, Ties: ties}, from)
	}
	created := func(put *bucket.PendingPut) bool {
		a, err := put.Wait(t.Context())
		return err == nil && a.Created
	}
	first, failing, last := begin("tied", buckettest.Nodes(host.Name())), begin("tied", buckettest.Nodes("no@host")), begin("tied", nil)
	lastCreated := make(chan bool, 1)
	go func() { lastCreated <- created(last) }()
	require.False(t, created(failing))
	require.True(t, created(begin("other key", nil)), "other keys do not wait")
	require.True(t, created(first))
	require.False(t, expect.Receive(t, "the last put", lastCreated))
	require.Zero(t, bucket.WaitingKeys(from.Order))

	first, last = begin("permanent", nil), begin("permanent", nil)
	require.False(t, created(last))
	require.True(t, created(first))
}
