// Package buckettest runs stores with an open bucket on the fake nodes of package drivertest.
package buckettest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/peers"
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
	require.NoError(t, s.Attach(p, o, nil))
	p.Discard(t)
	t.Cleanup(func() {
		n.Connect(s)
		n.Ended.Store(true) // so that no other test of the package finds its store
	})
	return &Host{Store: s, Node: n, Bucket: Open(s, "B")}
}

// Alone starts a store that is a cluster of its own, and waits for its quorum.
func Alone(t testing.TB, o driver.Options) *Host {
	t.Helper()
	o.Size = 1
	host := Start(t, o)
	drivertest.AwaitQuorum(t, host)
	return host
}

// Net is a network of stores, each with the bucket "B".
type Net struct{ *drivertest.Net[*bucket.Store] }

// NewNet starts the given number of stores as a cluster of size members. transport may be nil.
func NewNet(t testing.TB, size, nodes int, transport peers.Transport) (Net, []*bucket.Bucket) {
	t.Helper()
	var buckets []*bucket.Bucket
	n, _ := drivertest.NewCluster(t, size, nodes, func(p *drivertest.Life[*bucket.Store]) *bucket.Store {
		s := bucket.Of(&p.Node, p)
		if transport != nil {
			s.SetTransport(transport)
		}
		require.NoError(t, s.Attach(p, driver.Options{Size: size}, nil))
		buckets = append(buckets, Open(s, "B"))
		return s
	})
	return Net{n}, buckets
}

// Cut partitions the nodes of two buckets, or heals the partition.
func (n Net) Cut(a, b *bucket.Bucket, cut bool) { n.SetCut(a.Store(), b.Store(), cut) }

// Mute silently drops all messages between the nodes of two buckets.
func (n Net) Mute(a, b *bucket.Bucket, mute bool) { n.SetMute(a.Store(), b.Store(), mute) }

// Open opens all roles of a bucket.
func Open(s *bucket.Store, name string) (b *bucket.Bucket) {
	for _, r := range []bucket.Role{bucket.Acceptor, bucket.Learner, bucket.Proposer} {
		b = s.Open(name, r)
	}
	return b
}
