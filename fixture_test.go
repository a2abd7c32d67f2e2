package paxoskv_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// nodeNames are the names of three members and a spare.
var nodeNames = []string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1", "d@127.0.0.1"}

// network starts the nodes of one cluster with paxoskv.Start. They use reserved ports instead of
// EPMD, so the clusters of parallel tests are independent.
type network struct {
	t     testing.TB
	ports []int
}

func newNetwork(t testing.TB) network { return network{t, ports.Free(t, len(nodeNames))} }

// tryStart starts node i, which joins the members.
func (n network) tryStart(i int, opts ...paxoskv.StartOption) (*paxoskv.Store, error) {
	all := []paxoskv.StartOption{paxoskv.Cookie("secret"), paxoskv.Silence(expect.Silence),
		paxoskv.NoEPMD(), paxoskv.Listen(fmt.Sprint("127.0.0.1:", n.ports[i]))}
	for member, name := range nodeNames[:3] {
		all = append(all, paxoskv.Join(fmt.Sprint(name, ":", n.ports[member])))
	}
	return paxoskv.Start(apptest.Context(n.t), nodeNames[i], append(all, opts...)...)
}

// start starts or restarts node i, and closes it when the test finishes.
func (n network) start(i int, opts ...paxoskv.StartOption) *paxoskv.Store {
	n.t.Helper()
	kv, err := n.tryStart(i, opts...)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { _ = kv.Close() })
	return kv
}

// startMembers starts the three members concurrently.
func (n network) startMembers(opts ...paxoskv.StartOption) []*paxoskv.Store {
	n.t.Helper()
	return apptest.Stores(n.t, 3, func(i int) (*paxoskv.Store, error) { return n.tryStart(i, opts...) })
}

// startThree starts three members.
func startThree(t testing.TB, opts ...paxoskv.StartOption) []*paxoskv.Store {
	t.Helper()
	return newNetwork(t).startMembers(opts...)
}

// startFour starts three members and then a spare.
func startFour(t testing.TB) []*paxoskv.Store {
	t.Helper()
	n := newNetwork(t)
	members := n.startMembers()
	spare := n.start(3)
	expect.Eventually(t, "the spare is connected to all members", func() bool { return len(spare.Cluster().Members) == 3 })
	return append(members, spare)
}

// listenOnFreePort gives a node a reserved port, which NoEPMD requires.
func listenOnFreePort(t testing.TB) paxoskv.StartOption {
	return paxoskv.Listen(fmt.Sprint("127.0.0.1:", ports.One(t)))
}
