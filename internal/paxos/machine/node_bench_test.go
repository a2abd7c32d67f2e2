package machine

import (
	"fmt"
	"testing"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/machinetest"
)

// trio is a cluster of three members that records neither results nor notes, so that it does not
// allocate.
type trio struct {
	*machinetest.Cluster[*labNode]
	// local is the node that receives the requests.
	local *labNode
}

var trioNames = [3]string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1"}

func newTrio() *trio {
	x := &trio{Cluster: machinetest.New[*labNode](1, 100)}
	x.Results, x.Creation = nil, func(*labNode) uint32 { return 1 }
	for i, name := range trioNames {
		id := paxos.NodeID{Name: name, Incarnation: 1}
		x.Join(newLabNode(id, NewNode(id, 1, 3, uint64(i+1), paxos.DefaultTiming)))
	}
	x.local = x.Nodes[trioNames[0]]
	for !x.local.Member.Quorum() {
		x.advance(100)
	}
	return x
}

// advance delivers all messages, advances the time in one step and ticks all nodes.
func (x *trio) advance(ms int64) {
	x.DeliverAll()
	x.Now += ms
	x.TickAll()
}

func (x *trio) put(i int) {
	x.Begin(x.local, paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprintf("bucket-some-key-%012d", i)), Value: "value-0123456789"})
}

// BenchmarkPut measures a put on three nodes, without a network or a codec.
func BenchmarkPut(b *testing.B) {
	x := newTrio()
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		x.put(i)
		x.DeliverAll()
	}
}

// BenchmarkGet measures a get of a key that holds nothing.
func BenchmarkGet(b *testing.B) {
	x := newTrio()
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		x.Begin(x.local, paxos.Request{Kind: paxos.Get, Key: paxos.Key(fmt.Sprintf("bucket-some-key-%012d", i))})
		x.DeliverAll()
	}
}
