// Package buckettest runs stores with an open bucket on the fake nodes of package drivertest.
package buckettest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Host is a store on a fake node.
type Host struct {
	*bucket.Store
	Node *drivertest.Node
	// Bucket is the bucket "B".
	Bucket *bucket.Bucket
}

// Start starts a store that has no connections.
func Start(t testing.TB, o driver.Options) *Host {
	t.Helper()
	n, p := drivertest.NewNode(t)
	s := bucket.Of(n, p)
	require.NoError(t, s.Driver.Attach(p, o, nil))
	p.Discard(t)
	t.Cleanup(func() {
		n.Connect(s.Driver)
		n.Ended.Store(true) // so that no other test of the package finds its store
	})
	return &Host{Store: s, Node: n, Bucket: Open(s, "B")}
}

// Alone starts a store that is a cluster of its own, and waits for its quorum.
func Alone(t testing.TB, o driver.Options) *Host {
	t.Helper()
	o.Size = 1
	host := Start(t, o)
	drivertest.AwaitQuorum(t, host.Driver)
	return host
}

// Peer is a store as a node of a drivertest.Net.
type Peer struct {
	*driver.Driver
	Store *bucket.Store
}

// PeerOf returns the Peer of a store.
func PeerOf(s *bucket.Store) Peer { return Peer{s.Driver, s} }

// Sweep runs the store's sweep, which includes the driver's.
func (p Peer) Sweep() { p.Store.Sweep() }

// Net is a network of stores, each with the bucket "B".
type Net struct{ *drivertest.Net[Peer] }

// NewNet starts the given number of stores as a cluster of size members. transport may be nil.
func NewNet(t testing.TB, size, nodes int, transport peers.Transport) (Net, []*bucket.Bucket) {
	t.Helper()
	var buckets []*bucket.Bucket
	n, _ := drivertest.NewCluster(t, size, nodes, func(p *drivertest.Life[Peer]) Peer {
		s := bucket.Of(&p.Node, p)
		if transport != nil {
			s.Driver.SetTransport(transport)
		}
		require.NoError(t, s.Driver.Attach(p, driver.Options{Size: size}, nil))
		buckets = append(buckets, Open(s, "B"))
		return PeerOf(s)
	})
	return Net{n}, buckets
}

// Cut partitions the nodes of two buckets, or heals the partition.
func (n Net) Cut(a, b *bucket.Bucket, cut bool) { n.SetCut(PeerOf(a.Store()), PeerOf(b.Store()), cut) }

// Mute silently drops all messages between the nodes of two buckets.
func (n Net) Mute(a, b *bucket.Bucket, mute bool) {
	n.SetMute(PeerOf(a.Store()), PeerOf(b.Store()), mute)
}

// Open opens all roles of a bucket.
func Open(s *bucket.Store, name string) (b *bucket.Bucket) {
	for _, r := range []bucket.Role{bucket.Acceptor, bucket.Learner, bucket.Proposer} {
		b = s.Open(name, r)
	}
	return b
}
