package machine

import (
	"fmt"
	"testing"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// trio is three members whose messages arrive at once.
type trio struct {
	nodes     map[string]*Node
	home      *Node
	now       int64
	last      paxos.OpID
	out, next paxos.Output
}

func newTrio() *trio {
	x := &trio{nodes: make(map[string]*Node), now: 1}
	names := []string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1"}
	for i, name := range names {
		x.nodes[name] = NewNode(paxos.NodeID{Name: name, Incarnation: 1}, 1, 3, uint64(i+1), paxos.DefaultTiming)
	}
	for name, n := range x.nodes {
		for other := range x.nodes {
			if other != name {
				n.PeerUp(x.now, other, 1, &x.out)
			}
		}
	}
	x.home = x.nodes[names[0]]
	for !x.home.Member.Quorum() {
		x.pass(100)
	}
	return x
}

// deliver delivers all messages, and those that follow from them.
func (x *trio) deliver() {
	for len(x.out.Messages) > 0 {
		x.out, x.next = x.next, x.out
		for _, e := range x.next.Messages {
			if n := x.nodes[e.To.Name]; n != nil {
				n.Step(x.now, e, &x.out)
			}
		}
		x.next.Reset()
	}
	x.out.Reset()
}

// pass lets time pass, and the nodes do what is due.
func (x *trio) pass(ms int64) {
	x.deliver()
	x.now += ms
	for _, n := range x.nodes {
		n.Tick(x.now, &x.out)
	}
}

func (x *trio) start(r paxos.Request) {
	x.last++
	x.home.Start(x.now, x.last, r, &x.out)
}

func (x *trio) put(i int) {
	x.start(paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprintf("bucket-some-key-%012d", i)), Value: "value-0123456789"})
}

// BenchmarkPut measures a put on three nodes, without a network or a codec.
func BenchmarkPut(b *testing.B) {
	x := newTrio()
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		x.put(i)
		x.deliver()
	}
}

// BenchmarkGet measures a get of a key that holds nothing.
func BenchmarkGet(b *testing.B) {
	x := newTrio()
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		x.start(paxos.Request{Kind: paxos.Get, Key: paxos.Key(fmt.Sprintf("bucket-some-key-%012d", i))})
		x.deliver()
	}
}
