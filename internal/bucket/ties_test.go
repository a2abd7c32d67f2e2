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
	h.SetLinks(l)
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
		for _, propose := range []func() error{
			func() error {
				_, err := Propose(context.Background(), h.Bucket, store.Query{Key: "k", Value: 1, Ties: ties})
				return err
			},
			func() error {
				done := make(chan error, 1)
				ProposeThen(context.Background(), h.Bucket, store.Query{Key: "k", Value: 1, Ties: ties},
					func(_ store.Answer, err error) { done <- err })
				return faketest.Receive(t, "the end of the put", done)
			},
		} {
			err := propose()
			require.ErrorIs(t, err, status.ErrInvalidValue)
			require.ErrorContains(t, err, why)
		}
	}
	refused(storetest.Nodes("e@host"), "not connected")
	refused([]paxos.Tie{process}, "not connected")
	refused([]paxos.Tie{another}, "holds nothing")
	successor, err := putBoth(t, h.Bucket, store.Query{Key: "another", Value: 1})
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
	a, err := putBoth(t, h.Bucket, store.Query{Key: "k", Value: 1, Ties: []paxos.Tie{process, node}})
	require.NoError(t, err)
	node.Creation = 7
	require.Equal(t, []paxos.Tie{process, node}, a.Ties)

	// The only member is connected to another start of the node.
	done := make(chan error, 1)
	checkSeen(h.Store, paxos.Tie{Kind: paxos.TieNode, Node: "e@host", Creation: 6}, func(err error) { done <- err })
	require.ErrorContains(t, faketest.Receive(t, "the refusal", done), "1 of 1 members")
}

// A put that waits for answers about its ties ends with its context.
func TestTiesEndWithTheContext(t *testing.T) {
	h, l, _ := linked(t)
	l.OnDial = func(context.Context, string) error {
		<-t.Context().Done() // only the context of the put ends it
		return errors.New("over")
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	done := make(chan error, 1)
	ProposeThen(ctx, h.Bucket, store.Query{Key: "k", Value: 1, Ties: storetest.Nodes("e@host")},
		func(_ store.Answer, err error) { done <- err })
	cancel(errGone)
	require.ErrorIs(t, faketest.Receive(t, "the end of the put", done), errGone)
}
