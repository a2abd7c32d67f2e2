package bench

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/observer"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/tests/support/machinetest"
)

// voters is how many nodes of a crowd have a seat.
const voters = 5

// BenchmarkNews counts what nodes tell each other when one more joins, and when one of the five
// members ends and another node gets its seat. In the cases "all" every node is connected to every
// other, and otherwise spares only to members.
func BenchmarkNews(b *testing.B) {
	for _, count := range []int{10, 100, 1000} {
		for _, all := range []bool{false, true} {
			if all && count > 100 {
				continue // half a million connections
			}
			b.Run(fmt.Sprintf("nodes=%d/all=%v", count, all), func(b *testing.B) {
				x := newCrowd(b, count-1, all)
				x.pass(1000)
				x.sent, x.bytes = [2]int{}, [2]int{}
				x.join(name(count - 1))
				x.report(b, "join")
				x.Stop(name(0))
				x.pass(15_000)
				x.report(b, "seat")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// BenchmarkIdleWatchers measures the traffic per second between members and spares while every
// spare watches a key, or all keys, and nothing changes.
func BenchmarkIdleWatchers(b *testing.B) {
	for _, count := range []int{10, 100, 1000} {
		for what, key := range map[string]paxos.Key{"key": "b/1", "all": ""} {
			b.Run(fmt.Sprintf("nodes=%d/%s", count, what), func(b *testing.B) {
				x := newCrowd(b, count, false)
				for _, n := range x.All() {
					if !n.Member.Voting() {
						n.watches = new(observer.Attach(n.Node, x.Now, observer.Options{}))
						x.Input(n, func(out *paxos.Output) { n.watches.Subscribe(x.Now, "b/", watch.NewSubscriber(nil, key, 10), out) })
					}
				}
				x.pass(2000)
				x.sent, x.bytes = [2]int{}, [2]int{}
				const seconds = 10
				x.pass(seconds * 1000)
				for i := range x.sent {
					x.sent[i], x.bytes[i] = x.sent[i]/seconds, x.bytes[i]/seconds
				}
				x.report(b, "second")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

func name(i int) string { return fmt.Sprintf("node%04d@10.0.0.1", i) }

// crowd is a machinetest cluster of many nodes that counts their messages.
type crowd struct {
	*machinetest.Cluster[*crowdNode]
	tb testing.TB
	// all connects spares to each other, not only to members.
	all bool
	// sent and bytes are the traffic sent by members (index 0) and by spares (index 1).
	sent, bytes [2]int
}

type crowdNode struct {
	*machine.Node
	name string
	// wasVoting is the state before the current input, which decides whose traffic the output
	// counts as.
	wasVoting bool
	// watches is nil unless the node watches keys.
	watches *observer.Inputs
}

func (n *crowdNode) Name() string { return n.name }

func (n *crowdNode) Tick(now int64, out *paxos.Output) {
	if n.watches != nil {
		n.watches.SetElapsed(now)
	}
	n.Node.Tick(now, out)
}

func newCrowd(tb testing.TB, count int, all bool) *crowd {
	x := &crowd{Cluster: machinetest.New[*crowdNode](1, 50), tb: tb, all: all}
	x.OnOutput, x.Creation = x.onOutput, func(*crowdNode) uint32 { return 1 }
	for i := range count {
		x.join(name(i))
		if i == voters-1 {
			x.pass(5000)
		}
	}
	return x
}

func (x *crowd) join(name string) {
	n := &crowdNode{Node: machine.NewNode(paxos.NodeID{Name: name, Incarnation: 1}, 1, voters, 1, paxos.DefaultTiming), name: name}
	for _, peer := range x.All() {
		if x.all || len(x.Nodes) < voters || peer.Member.Voting() {
			x.Connect(n, peer)
		}
	}
	x.Add(n)
	x.DeliverAll()
}

// onOutput counts the messages of a node, and completes the reads of its watches with NotFound.
func (x *crowd) onOutput(n *crowdNode, out *paxos.Output) {
	role := 1
	if n.wasVoting {
		role = 0
	}
	n.wasVoting = n.Member.Voting()
	for _, e := range out.Messages {
		frame, err := codec.AppendFrame(nil, e.From, e.To, []paxos.Envelope{e})
		require.NoError(x.tb, err)
		x.sent[role]++
		x.bytes[role] += len(frame)
	}
	for _, r := range out.Reads {
		x.Input(n, func(out *paxos.Output) {
			n.watches.OnReadResult(x.Now, r, paxos.Result{Kind: paxos.NotFound}, true, out)
		})
	}
}

// pass advances the time and delivers all messages.
func (x *crowd) pass(ms int64) {
	x.Run(ms)
	x.DeliverAll()
}

func (x *crowd) report(b *testing.B, what string) {
	for i, who := range []string{"member", "other"} {
		n := float64([]int{voters, len(x.Nodes) - voters}[i])
		b.ReportMetric(float64(x.sent[i])/n, what+"-messages/"+who)
		b.ReportMetric(float64(x.bytes[i])/n, what+"-bytes/"+who)
	}
	x.sent, x.bytes = [2]int{}, [2]int{}
}
