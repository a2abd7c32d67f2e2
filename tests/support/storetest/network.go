package storetest

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// NodeNames are the names of three members and a spare.
var NodeNames = []string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1", "d@127.0.0.1"}

// Network starts the nodes of one cluster with paxoskv.Start. They use reserved ports instead of
// EPMD, so the clusters of parallel tests are independent.
type Network struct {
	t     testing.TB
	ports []int
	// dir is the parent of the data directories; empty for in-memory nodes.
	dir string
	// members are the nodes that each node joins.
	members []string
}

func NewNetwork(t testing.TB) Network {
	return Network{t: t, ports: ports.Free(t, len(NodeNames)), members: NodeNames[:3]}
}

// NewNetworkOfOne returns a network for a cluster of size 1, whose nodes join only the first.
func NewNetworkOfOne(t testing.TB) Network {
	n := NewNetwork(t)
	n.members = NodeNames[:1]
	return n
}

// Persistent returns the network with a data directory for each node.
func (n Network) Persistent() Network {
	n.dir = n.t.TempDir()
	return n
}

// TryStart starts node i, which joins the members.
func (n Network) TryStart(i int, opts ...paxoskv.StartOption) (*paxoskv.Store, error) {
	storage := paxoskv.InMemory()
	if n.dir != "" {
		storage = paxoskv.DataDir(filepath.Join(n.dir, NodeNames[i]))
	}
	all := []paxoskv.StartOption{storage, paxoskv.Cookie("secret"), LongSilence(),
		paxoskv.NoEPMD(), paxoskv.Listen(fmt.Sprint("127.0.0.1:", n.ports[i]))}
	for member, name := range n.members {
		all = append(all, paxoskv.Join(fmt.Sprint(name, ":", n.ports[member])))
	}
	return paxoskv.Start(apptest.Context(n.t), NodeNames[i], append(all, opts...)...)
}

// Start starts or restarts node i, and closes it when the test finishes.
func (n Network) Start(i int, opts ...paxoskv.StartOption) *paxoskv.Store {
	n.t.Helper()
	kv, err := n.TryStart(i, opts...)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { _ = kv.Close() })
	return kv
}

// StartMembers starts the three members concurrently.
func (n Network) StartMembers(opts ...paxoskv.StartOption) []*paxoskv.Store {
	n.t.Helper()
	return apptest.Stores(n.t, 3, func(i int) (*paxoskv.Store, error) { return n.TryStart(i, opts...) })
}

// StartThree starts three members.
func StartThree(t testing.TB, opts ...paxoskv.StartOption) []*paxoskv.Store {
	t.Helper()
	return NewNetwork(t).StartMembers(opts...)
}

// StartFour starts three members and then a spare.
func StartFour(t testing.TB) []*paxoskv.Store {
	t.Helper()
	n := NewNetwork(t)
	members := n.StartMembers()
	spare := n.Start(3)
	expect.Eventually(t, "the spare is connected to all members", func() bool { return len(spare.Cluster().Members) == 3 })
	return append(members, spare)
}

// ListenOnFreePort gives a node a reserved port, which NoEPMD requires.
func ListenOnFreePort(t testing.TB) paxoskv.StartOption {
	return paxoskv.Listen(fmt.Sprint("127.0.0.1:", ports.One(t)))
}
