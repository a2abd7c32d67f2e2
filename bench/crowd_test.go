package bench

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// voters is how many nodes of a crowd have a seat.
const voters = 5

// BenchmarkNews counts what nodes tell each other when one more joins, and when one of the five members
// ends and another node gets its seat. In the cases "all" every node is connected to every other, and
// otherwise those without a seat only to members.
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
				x.end(name(0))
				x.pass(15_000)
				x.report(b, "seat")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// BenchmarkIdleWatchers counts what members and others tell each other in a second while every node without a
// seat watches a key, or all keys, and nothing changes.
func BenchmarkIdleWatchers(b *testing.B) {
	for _, count := range []int{10, 100, 1000} {
		for what, key := range map[string]paxos.Key{"key": "b/1", "all": ""} {
			b.Run(fmt.Sprintf("nodes=%d/%s", count, what), func(b *testing.B) {
				x := newCrowd(b, count, false)
				for _, n := range x.nodes {
					if !n.Member.Voting() {
						w := watch.New(n, nil)
						x.watches[n] = w
						x.step(n, func(out *paxos.Output) { w.Subscribe("b/", key, 10, out) })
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

// crowd is the protocol of many nodes. Their messages arrive at once.
type crowd struct {
	tb    testing.TB
	nodes map[string]*machine.Node
	// watches are those of the nodes that watch keys. What they read holds nothing.
	watches map[*machine.Node]*watch.Watches
	all     bool
	now     int64
	out     paxos.Output
	// sent and bytes are what members and others have sent.
	sent, bytes [2]int
}

func newCrowd(tb testing.TB, count int, all bool) *crowd {
	x := &crowd{tb: tb, nodes: make(map[string]*machine.Node), watches: make(map[*machine.Node]*watch.Watches), all: all, now: 1}
	for i := range count {
		x.join(name(i))
		if i == voters-1 {
			x.pass(5000)
		}
	}
	return x
}

func (x *crowd) join(name string) {
	n := machine.NewNode(paxos.NodeID{Name: name, Incarnation: 1}, 1, voters, 1, paxos.DefaultTiming)
	for other, o := range x.nodes {
		if x.all || len(x.nodes) < voters || o.Member.Voting() {
			x.step(n, func(out *paxos.Output) { n.PeerUp(x.now, other, 1, out) })
			x.step(o, func(out *paxos.Output) { o.PeerUp(x.now, name, 1, out) })
		}
	}
	x.nodes[name] = n
	x.deliver()
}

func (x *crowd) end(name string) {
	delete(x.nodes, name)
	for _, o := range x.nodes {
		x.step(o, func(out *paxos.Output) { o.PeerDown(x.now, name, out) })
	}
}

func (x *crowd) step(n *machine.Node, f func(*paxos.Output)) {
	who, before := 1, len(x.out.Messages)
	if n.Member.Voting() {
		who = 0
	}
	f(&x.out)
	for i := 0; i < len(x.out.Reads); i++ {
		x.watches[n].Got(x.out.Reads[i], paxos.Result{Kind: paxos.NotFound}, true, &x.out)
	}
	x.out.Reads = x.out.Reads[:0]
	for _, e := range x.out.Messages[before:] {
		frame, err := codec.AppendFrame(nil, e.From, e.To, []paxos.Envelope{e})
		require.NoError(x.tb, err)
		x.sent[who]++
		x.bytes[who] += len(frame)
	}
}

func (x *crowd) deliver() {
	for next := 0; next < len(x.out.Messages); next++ {
		if e := x.out.Messages[next]; x.nodes[e.To.Name] != nil {
			n := x.nodes[e.To.Name]
			x.step(n, func(out *paxos.Output) { n.Step(x.now, e, out) })
		}
	}
	x.out.Reset()
}

// pass lets time pass. Nodes do what is due.
func (x *crowd) pass(ms int64) {
	for end := x.now + ms; x.now < end; x.now += 50 {
		for _, n := range x.nodes {
			x.step(n, func(out *paxos.Output) { n.Tick(x.now, out) })
		}
		x.deliver()
	}
}

func (x *crowd) report(b *testing.B, what string) {
	for i, who := range []string{"member", "other"} {
		n := float64([]int{voters, len(x.nodes) - voters}[i])
		b.ReportMetric(float64(x.sent[i])/n, what+"-messages/"+who)
		b.ReportMetric(float64(x.bytes[i])/n, what+"-bytes/"+who)
	}
	x.sent, x.bytes = [2]int{}, [2]int{}
}
