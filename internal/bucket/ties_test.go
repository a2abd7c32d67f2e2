package bucket

import (
	"context"
	"errors"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/internal/store/faketest"
	"github.com/paxoskv/paxoskv/internal/store/storetest"
)

// linked is a store with a distribution that reports creations, and a monitor.
func linked(t *testing.T) (*storetest.Host, *faketest.Links, *faketest.Monitor) {
	h, l, m := storetest.Alone(t, store.Options{}), &faketest.Links{}, &faketest.Monitor{}
	h.SetTransport(l)
	h.SetMonitor(m)
	return h, l, m
}

// A tie to a node that the members are not connected to is refused. So is one to a
// process that has ended, and one to another start of a node.
func TestTiesThatAreRefused(t *testing.T) {
	h, l, m := linked(t)
	process, err := store.TieToPID(etf.Pid{Node: "e@host", ID: 5, Creation: 7})
	require.NoError(t, err)
	another, err := store.TieToKey("another")
	require.NoError(t, err)
	refused := func(ties []paxos.Tie, why string) {
		t.Helper()
		_, err := Propose(t.Context(), h.Bucket, store.Query{Key: "k", Value: 1, Ties: ties})
		require.ErrorIs(t, err, status.ErrInvalidValue)
		require.ErrorContains(t, err, why)
	}
	refused(storetest.Nodes("e@host"), "not connected")
	refused([]paxos.Tie{process}, "not connected")
	refused([]paxos.Tie{another}, "holds nothing")
	successor, err := Propose(t.Context(), h.Bucket, store.Query{Key: "another", Value: 1})
	require.NoError(t, err)
	another.Rev = successor.Rev
	another.Rev.Counter--
	refused([]paxos.Tie{another}, "has the rev")
	l.Set("e@host", 8, 1)
	h.Node.Connect(h, "e@host")
	refused([]paxos.Tie{process}, "another life")
	l.Set("e@host", 7, 2)
	h.Node.Connect(h, "e@host")
	m.Dead = true
	refused([]paxos.Tie{process}, "not alive")
	m.Dead = false
	node := paxos.Tie{Kind: paxos.TieNode, Node: "e@host"}
	a, err := Propose(t.Context(), h.Bucket, store.Query{Key: "k", Value: 1, Ties: []paxos.Tie{process, node}})
	require.NoError(t, err)
	node.Creation = 7
	require.Equal(t, []paxos.Tie{process, node}, a.Ties)

	// The only member is connected to another start of the node.
	require.ErrorContains(t, checkConnected(t.Context(), h.Store, paxos.Tie{Kind: paxos.TieNode, Node: "e@host", Creation: 6}), "1 of 1 members")
}

// A put that waits for answers about its ties ends with its context.
func TestTiesEndWithTheContext(t *testing.T) {
	h, l, _ := linked(t)
	l.OnDial = func(context.Context, string) error {
		<-t.Context().Done() // only the context of the put ends it
		return errors.New("over")
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	put := BeginPut(ctx, h.Bucket, store.Query{Key: "k", Value: 1, Ties: storetest.Nodes("e@host")}, Sender{})
	cancel(errGone)
	_, err := put.Wait(ctx)
	require.ErrorIs(t, err, errGone)
}

// Of one sender's pipelined puts to a key the first wins, even if its goroutine runs last and a put in between fails.
func TestPipelinedPutsKeepTheirOrder(t *testing.T) {
	h := storetest.Alone(t, store.Options{})
	_, err := Propose(t.Context(), h.Bucket, store.Query{Key: "first use", Value: 0})
	require.NoError(t, err)
	from := Sender{Order: new(PutOrder), PID: etf.Pid{Node: "e@host", ID: 1}}
	begin := func(key string, ties []paxos.Tie) *PendingPut {
		return BeginPut(t.Context(), h.Bucket, store.Query{Key: key, Value: 1, Ties: ties}, from)
	}
	created := func(put *PendingPut) bool {
		a, err := put.Wait(t.Context())
		return err == nil && a.Created
	}
	first, failing, last := begin("tied", storetest.Nodes(h.Name())), begin("tied", storetest.Nodes("no@host")), begin("tied", nil)
	lastCreated := make(chan bool, 1)
	go func() { lastCreated <- created(last) }()
	require.False(t, created(failing))
	require.True(t, created(begin("other key", nil)), "other keys do not wait")
	require.True(t, created(first))
	require.False(t, faketest.Receive(t, "the last put", lastCreated))
	require.Empty(t, from.Order.last)

	first, last = begin("permanent", nil), begin("permanent", nil)
	require.False(t, created(last))
	require.True(t, created(first))
}
