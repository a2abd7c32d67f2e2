package erlclient

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// Server is a proposer in Erlang's notation.
func Server(n *cluster.Node) string { return fmt.Sprintf("{'%s', '%s'}", Proposer, n.Name) }

// Servers is the list of the proposers of nodes.
func Servers(nodes []*cluster.Node) string {
	var all []string
	for _, n := range nodes {
		all = append(all, Server(n))
	}
	return "[" + strings.Join(all, ", ") + "]"
}

// StartTies starts an Erlang node with the module of tests/testdata/ties.erl. The nodes of the
// cluster dial it.
func StartTies(t *testing.T, o beam.OTP, name string, nodes []*cluster.Node, n beam.Network) *beam.Node {
	t.Helper()
	n.Passive = true
	e := beam.StartErlang(t, o, name, n)
	e.LoadErlang(repo.Path("tests/testdata/ties.erl"))
	for _, g := range nodes {
		Introduce(t, g, e)
	}
	return e
}

// Introduce connects a node of the cluster to an Erlang node, and waits until its store knows
// this start of it: a node that was killed just before may have had the same name.
func Introduce(t *testing.T, n *cluster.Node, e *beam.Node) {
	t.Helper()
	Link(t, n, e)
	life := e.Eval("erlang:system_info(creation)")
	expect.Eventually(t, fmt.Sprintf("%s knows of life %s of %s", n.Name, life, e.Name), func() (bool, any) {
		known := n.Creation(e.Name)
		return fmt.Sprint(known) == life, known
	})
}

// Strike kills or pauses one of three nodes. undo makes it run again, and waits until all
// of them have their seats.
func Strike(t *testing.T, nodes []*cluster.Node, n *cluster.Node, strike string) (undo func()) {
	t.Helper()
	if strike == "kill" {
		n.Kill()
	} else {
		n.Pause()
	}
	return func() {
		if strike == "kill" {
			nodes[n.Number-1] = n.Restart()
		} else {
			n.Continue()
		}
		for _, n := range nodes {
			n.WaitSeats(3, 3)
		}
	}
}

// The servers of the default bucket.
var (
	Proposer = bucket.ActorName(bucket.DefaultBucket, bucket.Proposer)
	Learner  = bucket.ActorName(bucket.DefaultBucket, bucket.Learner)
)

// StartCluster starts a cluster that Erlang and Elixir nodes can find. Its nodes, and the clients
// on its network, have the silence timeout expect.Silence.
func StartCluster(t *testing.T) (*cluster.Cluster, []*cluster.Node, beam.Network) {
	t.Helper()
	return StartClusterWith(t, expect.Silence)
}

// PatientSilence is expect.Silence, for tests that are also compiled with a release.
const PatientSilence = expect.Silence

// StartPatientCluster is a released name of StartCluster.
func StartPatientCluster(t *testing.T) (*cluster.Cluster, []*cluster.Node, beam.Network) {
	t.Helper()
	return StartCluster(t)
}

// StartClusterWith is StartCluster with another silence timeout, for tests of failure detection.
func StartClusterWith(t *testing.T, silence time.Duration) (*cluster.Cluster, []*cluster.Node, beam.Network) {
	t.Helper()
	c, nodes := cluster.Start(t, 3, cluster.Setup{EPMD: true, Silence: silence})
	return c, nodes, Network(c)
}

// Network returns the configuration for Erlang and Elixir nodes beside a cluster.
func Network(c *cluster.Cluster) beam.Network {
	return beam.Network{Cookie: c.Cookie(), EPMDPort: c.EPMDPort(), Silence: c.Silence()}
}

// Link makes a node dial an Erlang node.
func Link(t *testing.T, n *cluster.Node, p *beam.Node) {
	t.Helper()
	n.Connect(p.Name)
	expect.Eventually(t, n.Name+" is linked with "+p.Name, func() (bool, any) {
		peers := n.Peers()
		known := n.Creation(p.Name)
		return slices.Contains(peers, p.Name) && known != 0, fmt.Sprint(known, peers)
	})
}
