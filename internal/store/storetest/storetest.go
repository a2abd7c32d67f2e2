// Package storetest runs stores without a node, for the tests of packages that use a store.
package storetest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/peers"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/internal/store/faketest"
)

// Host is a store on a fake node.
type Host struct {
	*store.Store
	Node *faketest.Node
	// Bucket is the bucket "B".
	Bucket *store.Bucket
}

// Start starts a store that is connected to nobody.
func Start(t testing.TB, o store.Options) *Host {
	t.Helper()
	n := &faketest.Node{Called: faketest.NodeName(t)}
	p := &faketest.Process{On: n.Called, Out: make(chan faketest.Sent)}
	s := store.Of(n, p)
	require.NoError(t, s.Attach(p, o, nil))
	done := make(chan struct{})
	go func() {
		for {
			select {
			case <-p.Out:
			case <-done:
				return
			}
		}
	}()
	t.Cleanup(func() {
		n.Connect(s)
		n.Ended.Store(true) // so that no other test of the package finds its store
		close(done)
	})
	return &Host{Store: s, Node: n, Bucket: openAll(s)}
}

// Alone starts a store that is a cluster of its own, and waits for its quorum.
func Alone(t testing.TB, o store.Options) *Host {
	t.Helper()
	o.Size = 1
	h := Start(t, o)
	require.Eventually(t, func() bool { h.Tick(); return h.Quorum() }, faketest.Patience, time.Millisecond)
	return h
}

// Net is a network of stores, each with the bucket "B".
type Net struct{ *faketest.Net[*store.Store] }

// NewNet starts that many stores, of a cluster of the given size, with a distribution,
// which may be nil.
func NewNet(t testing.TB, size, hosts int, links peers.Transport) (Net, []*store.Bucket) {
	n := Net{faketest.NewNet(t, func(s *store.Store) int { _, up, _ := s.Membership(); return len(up) })}
	var bs []*store.Bucket
	for range hosts {
		n.Start(faketest.NodeName(t), func(p *faketest.Life[*store.Store]) *store.Store {
			s := store.Of(&p.Node, p)
			if links != nil {
				s.SetTransport(links)
			}
			require.NoError(t, s.Attach(p, store.Options{Size: size}, nil))
			bs = append(bs, openAll(s))
			return s
		})
	}
	n.Settled(size)
	return n, bs
}

// Cut ends the connection between the nodes of two buckets, or allows it again.
func (n Net) Cut(a, b *store.Bucket, cut bool) { n.SetCut(a.Store(), b.Store(), cut) }

// Mute loses everything between the nodes of two buckets, and neither of them notices.
func (n Net) Mute(a, b *store.Bucket, mute bool) { n.SetMute(a.Store(), b.Store(), mute) }

func openAll(s *store.Store) (b *store.Bucket) {
	for _, r := range []store.Role{store.Acceptor, store.Learner, store.Proposer} {
		b = s.Open("B", r)
	}
	return b
}
