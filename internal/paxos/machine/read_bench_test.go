package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func benchKey(i int) paxos.Key { return paxos.Key(fmt.Sprintf("bucket-some-key-%012d", i)) }

// tiedPut puts a key that is tied to a process of the home node.
func (x *trio) tiedPut(i int) paxos.Tie {
	g := paxos.Tie{Kind: paxos.TiePID, Subject: fmt.Sprint("process-", i), Node: x.local.self.Name, Creation: 1}
	x.Begin(x.local, paxos.Request{Kind: paxos.Put, Key: benchKey(i), Value: "value-0123456789", Ties: []paxos.Tie{g}})
	x.DeliverAll()
	return g
}

// gone reports to the local node that the process of a tie has exited.
func (x *trio) gone(tie paxos.Tie) {
	x.Input(x.local, func(out *paxos.Output) { x.local.Gone(x.Now, []paxos.Tie{tie}, out) })
}

func (x *trio) read(key paxos.Key) {
	x.Begin(x.local, paxos.Request{Kind: paxos.Get, Key: key})
	x.DeliverAll()
}

// hold puts a key, and exits the process that it is tied to. Meanwhile the tombstones of earlier
// ones are collected.
func (x *trio) hold(i int) {
	x.gone(x.tiedPut(i))
	x.DeliverAll()
	if i%20 == 0 {
		x.advance(1)
	}
}

// BenchmarkRead measures a read that queries the members, because the key has a tie.
func BenchmarkRead(b *testing.B) {
	x, keys := newTrio(), make([]paxos.Key, 64)
	for i := range keys {
		x.tiedPut(i)
		keys[i] = benchKey(i)
	}
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		x.read(keys[i%len(keys)])
	}
}

// BenchmarkHold measures a put that is tied to a process, its erasure, and the collection of its
// tombstone.
func BenchmarkHold(b *testing.B) {
	x := newTrio()
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		x.hold(i)
	}
}

// One heap allocation per message costs about a tenth of a put, and no other test would notice it.
func TestAllocationsStayWithinBudget(t *testing.T) {
	x, i := newTrio(), 0
	next := func(f func(int)) func() { return func() { i++; f(i) } }
	x.tiedPut(0)
	key := benchKey(0)
	for name, c := range map[string]struct {
		most float64
		run  func()
	}{
		"read": {2, func() { x.read(key) }},
		"put":  {7, next(func(i int) { x.put(i); x.DeliverAll() })},
		"hold": {26, next(x.hold)},
	} {
		require.LessOrEqual(t, testing.AllocsPerRun(10_000, c.run), c.most, name)
	}
}
