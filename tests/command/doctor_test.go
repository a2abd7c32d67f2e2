package command

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// finds requires exactly these findings, the worst first. Each is given by some of its
// words.
func finds(t *testing.T, c *cluster.Cluster, patients []string, want ...string) (found []string) {
	t.Helper()
	found, _, status := cluster.Doctor(t, nil, c, c.Cookie(), patients...)
	require.Equal(t, 1, status)
	require.Len(t, found, len(want), strings.Join(found, "\n"))
	for i, words := range want {
		for _, w := range strings.Split(words, " | ") {
			require.Contains(t, found[i], w)
		}
	}
	return found
}

// storesSee waits until the store on each of some nodes of a cluster of three is
// connected to that many nodes, including itself, and has a quorum if that is possible.
// The doctor gets this information; package dist knows a connection earlier.
func storesSee(t *testing.T, nodes []*cluster.Node, count int) {
	t.Helper()
	for _, n := range nodes {
		expect.Eventually(t, fmt.Sprintf("the store on %s sees %d nodes", n.Name, count), func() (bool, any) {
			i := n.Cluster()
			return len(i.Nodes) == count && i.Quorum == (count > 1), i
		})
	}
}

// A member that has missed a write reports nothing until its next comparison with the others.
func TestDoctorWaitsForComparisonsAfterItsStart(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, _ := cluster.Start(t, 3, cluster.Setup{})
	oldestCopy := func(flags ...string) (age time.Duration) {
		out, errs, _ := cluster.Command{Cookie: c.Cookie()}.Run(t, append([]string{"doctor", "--json", c.At(1)}, flags...)...)
		var facts struct {
			Nodes []struct{ Report status.Report }
		}
		require.NoError(t, json.Unmarshal([]byte(out), &facts), errs)
		for _, n := range facts.Nodes {
			age = max(age, time.Duration(n.Report.CopyAge)*time.Millisecond)
		}
		return age
	}
	expect.Eventually(t, "an old comparison", func() bool { return oldestCopy() > time.Second })

	began := time.Now()
	age := oldestCopy("--wait")
	require.Positive(t, age)
	require.LessOrEqual(t, age, time.Since(began), "a comparison is older than the command")
}

// One member is killed, one is paused, and there is no quorum.
func TestDoctorReportsUnreachableMembers(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, nodes := cluster.Start(t, 3, cluster.Setup{Silence: time.Second})
	nodes[2].Pause()
	finds(t, c, cluster.Addresses(c, 1), "warning: node3@127.0.0.1 hangs | a member | no further failure")
	nodes[2].Kill()
	finds(t, c, cluster.Addresses(c, 1), "warning: node3@127.0.0.1 | not running | connection refused | a member")
	nodes[1].Kill()
	cluster.WaitQuorum(t, nodes[0], false)
	finds(t, c, cluster.Addresses(c, 1), "critical: | has no quorum | node2@127.0.0.1 is not running | node3@127.0.0.1 is not running | Start node2@127.0.0.1 and node3@127.0.0.1",
		"warning: node2@127.0.0.1 | not running", "warning: node3@127.0.0.1 | not running")
	nodes[0].Kill()
	finds(t, c, cluster.Addresses(c, 1, 2), "critical: | no store node", "warning: node1@127.0.0.1 | not running", "warning: node2@127.0.0.1 | not running")
}

// First a node has a different cookie from the others and the doctor, then the doctor has.
func TestDoctorReportsCookieMismatch(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, _ := cluster.Start(t, 2, cluster.Setup{Size: 3})
	c.StartNode(3, func(a *agent.Config) { a.Cookie = "another" })
	finds(t, c, cluster.Addresses(c, 1, 3), "warning: node3@127.0.0.1 | different cookie | node1@127.0.0.1 and node2@127.0.0.1 | --cookie",
		"warning: | 1 of 3 | vacant")
	found, _, status := cluster.Doctor(t, nil, c, "wrong", c.At(1))
	require.Equal(t, 1, status)
	require.Len(t, found, 2)
	require.Regexp(t, `node1@.*different cookie.*this command`, found[1])
}

// What is registered with EPMD, and what is missing there.
func TestDoctorReportsEPMDRegistrations(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, nodes := cluster.Start(t, 3, cluster.Setup{EPMD: true})
	said, _, status := cluster.Doctor(t, nil, c, c.Cookie())
	require.Zero(t, status)
	require.Regexp(t, `^all is well.* 3 nodes.* 3 seats$`, strings.Join(said, "\n"))
	// Its host has two names.
	other := c.StartNode(4, func(a *agent.Config) { a.Name = "node4@localhost" })
	c.WaitSeatsOnAll(4, 3, append(nodes, other)...)
	said, table, status := cluster.Doctor(t, nil, c, c.Cookie())
	require.Zero(t, status)
	require.Regexp(t, `^all is well.* 4 nodes.* 3 seats.* 1 spare$`, strings.Join(said, "\n"))
	require.Contains(t, table, "node4@localhost")
	require.NotContains(t, table, "node4@127.0.0.1")
	other.Kill() // it would take the seat that becomes free
	nodes[1].Kill()
	storesSee(t, []*cluster.Node{nodes[0], nodes[2]}, 2)
	finds(t, c, nil, "warning: node2@127.0.0.1 | not running")
}

// An Erlang node that is connected to the store is in the table, with its release, and is
// no finding.
func TestDoctorListsErlangNodeWithoutFinding(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	c, nodes, network := erlclient.StartCluster(t)
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		e := erlclient.StartTies(t, o, "patient"+o.Release+"@127.0.0.1", nodes, network)
		said, table, status := cluster.Doctor(t, nil, c, c.Cookie(), cluster.Addresses(c, 1, 2, 3)...)
		require.Zero(t, status, said)
		require.Contains(t, table, e.Name)
		require.Contains(t, table, "(Erlang/OTP "+o.Release+")")
	})
}

// Two nodes are disconnected from each other, but the doctor reaches both.
func TestDoctorReportsPartition(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	n := cluster.StartNetwork(t, 4, time.Second)
	on := n.Machine(3).In
	said, _, status := cluster.Doctor(t, on, n.Cluster, n.Cluster.Cookie(), n.Nodes[0].Name)
	require.Zero(t, status, said)
	n.Pass(0, 1, false, true)
	storesSee(t, n.Nodes[:2], 2)
	said, _, status = cluster.Doctor(t, on, n.Cluster, n.Cluster.Cookie(), n.Nodes[0].Name)
	require.Equal(t, 1, status)
	require.Len(t, said, 1)
	require.Regexp(t, n.Nodes[0].Name+".*"+n.Nodes[1].Name+".*not connected", said[0])
	require.Contains(t, said[0], "check the network")
	n.Alone(2, true, 0, 1, 3)
	storesSee(t, n.Nodes[:2], 1)
	said, _, _ = cluster.Doctor(t, on, n.Cluster, n.Cluster.Cookie(), n.Nodes[0].Name)
	require.Contains(t, said[0], "has no quorum")
	require.Contains(t, strings.Join(said, "\n"), n.Nodes[2].Name+" is unreachable")

	// An operator on the isolated side must not start the others again: they run.
	storesSee(t, n.Nodes[2:], 1)
	said, _, _ = cluster.Doctor(t, n.Machine(2).In, n.Cluster, n.Cluster.Cookie(), n.Nodes[2].Name)
	require.Regexp(t, fmt.Sprintf("network.*%s.*%s.*restart nothing", n.Nodes[0].Name, n.Nodes[1].Name), said[0])
	require.NotContains(t, strings.ToLower(strings.Join(said, "\n")), "start it again")
}
