package nodes

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// maxFloodBytes is the memory that a node may use in a flood: the running requests, by the
// limits; what waits for two peers; as much garbage; and what the node needs anyway.
func maxFloodBytes(l driver.Limits) uint64 { return uint64(2*(l.UnderWay+2*l.Outbox) + 256<<20) }

// peak is the most memory that a node's program ever had.
func peak(t *testing.T, n *cluster.Node) uint64 {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Cmd.Process.Pid))
	require.NoError(t, err)
	_, most, _ := strings.Cut(string(status), "VmHWM:")
	var kilobytes uint64
	_, err = fmt.Sscan(most, &kilobytes)
	require.NoError(t, err)
	t.Logf("%s had up to %d MiB", n.Name, kilobytes>>10)
	return kilobytes << 10
}

// serves checks that every node can put and get, and is connected to the others. The nodes need
// expect.ProductSilence, because that timeout is what disconnects a peer that stops reading.
func serves(t *testing.T, nodes []*cluster.Node, when string) {
	t.Helper()
	for i, n := range nodes {
		r := cluster.Put(t, n, cluster.Atom("%s, node %d", when, i), i)
		cluster.Holds(t, nodes, cluster.Atom("%s, node %d", when, i), r)
		require.NotContains(t, n.Log(), "stopped reading", "no peer was disconnected")
	}
}

// More requests at once than a node accepts, with short and with long values. Each gets
// its answer or ErrBusy, the memory stays bounded, no peer is disconnected, and the
// cluster goes on.
func TestFloodIsShedWithBoundedMemory(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for name, c := range map[string]struct {
		limits driver.Limits
		flood  agent.Flood
	}{
		"short": {driver.DefaultLimits, agent.Flood{Requests: 200_000, Value: 10}},
		"long":  {driver.Limits{UnderWay: 32 << 20, Outbox: 8 << 20}, agent.Flood{Requests: 200, Value: 1<<20 - 100}},
	} {
		t.Run(name, func(t *testing.T) {
			cl := cluster.New(t, cluster.Setup{Silence: expect.ProductSilence})
			var nodes []*cluster.Node
			for i := range 3 {
				nodes = append(nodes, cl.StartNode(i+1, func(a *agent.Config) { a.Limits = c.limits }))
			}
			cl.WaitReady(nodes...)
			c.flood.Timeout = 4 * expect.Timeout
			done := nodes[0].Flood(c.flood)
			t.Logf("%d answered, %d busy, %v", done.OK, done.Busy, done.Took)
			require.Empty(t, done.Others)
			require.Equal(t, c.flood.Requests, done.OK+done.Busy)
			require.GreaterOrEqual(t, done.OK, c.limits.UnderWay/(c.flood.Value+8<<10), "those that were let in")
			require.Less(t, peak(t, nodes[0]), maxFloodBytes(c.limits)+uint64(done.OK*(c.flood.Value+1<<10)))
			serves(t, nodes, name)
		})
	}
}

// The same with calls of Erlang processes: each gets an answer.
func TestFloodOfErlangCallsGetsAllReplies(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	c, nodes := cluster.Start(t, 3, cluster.Setup{EPMD: true, Silence: expect.ProductSilence})
	o, network := beam.All()[0], erlclient.Network(c)
	network.Passive = true
	e := beam.StartErlang(t, o, "flood@127.0.0.1", network)
	e.LoadErlang("../testdata/flood.erl")
	for _, n := range nodes {
		erlclient.Link(t, n, e)
	}
	const calls = 50_000
	answer := e.Eval("maps:to_list(flood:puts(%d, %s, a))", calls, erlclient.Server(nodes[0]))
	t.Log(answer)
	ended := 0
	for _, how := range []string{"ok", "busy"} {
		if m := regexp.MustCompile(`\{` + how + `,(\d+)\}`).FindStringSubmatch(answer); m != nil {
			n, err := strconv.Atoi(m[1])
			require.NoError(t, err)
			ended += n
		}
	}
	require.Equal(t, calls, ended, answer)
	require.Less(t, peak(t, nodes[0]), maxFloodBytes(driver.DefaultLimits))
	serves(t, nodes, "erlang")
}
