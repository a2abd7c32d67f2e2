package dist_test

import (
	"math/rand/v2"
	"testing"

	"github.com/paxoskv/paxoskv/dist/internal/linkset"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

var linkedPair = linkset.Pair{Local: etf.Pid{Node: "a", ID: 1}, Remote: etf.Pid{Node: "b", ID: 2}}

// Two sets communicate over ordered channels with random delays, and must agree once everything is
// delivered.
func TestLinkSetsConverge(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 1))
		w := newLinkWorld()
		for range 40 {
			w.step(r)
		}
		w.deliverAll()
		require.Equal(t, w.sides[0].Active(w.pair(0)), w.sides[1].Active(w.pair(1)), "seed %d", seed)
		for i := range w.sides {
			if !w.sides[i].Active(w.pair(i)) {
				require.Zero(t, w.sides[i].Len(), "seed %d: nothing is left behind", seed)
			}
		}
	}
}

type linkSignal struct {
	kind string
	id   uint64
}

// linkWorld is two sides of one pair of processes. wires[i] leads to side i.
type linkWorld struct {
	sides [2]*linkset.Set
	wires [2][]linkSignal
}

func newLinkWorld() *linkWorld { return &linkWorld{sides: [2]*linkset.Set{{}, {}}} }

func (w *linkWorld) pair(side int) linkset.Pair {
	if side == 0 {
		return linkedPair
	}
	return linkset.Pair{Local: linkedPair.Remote, Remote: linkedPair.Local}
}

func (w *linkWorld) step(r *rand.Rand) {
	side := r.IntN(2)
	switch r.IntN(4) {
	case 0:
		if w.sides[side].Link(w.pair(side)) {
			w.send(1-side, linkSignal{"link", 0})
		}
	case 1:
		if id, send := w.sides[side].Unlink(w.pair(side)); send {
			w.send(1-side, linkSignal{"unlink", id})
		}
	default:
		w.deliver(side)
	}
}

func (w *linkWorld) send(to int, s linkSignal) { w.wires[to] = append(w.wires[to], s) }

func (w *linkWorld) deliver(side int) {
	if len(w.wires[side]) == 0 {
		return
	}
	s := w.wires[side][0]
	w.wires[side] = w.wires[side][1:]
	switch s.kind {
	case "link":
		w.sides[side].Linked(w.pair(side))
	case "unlink":
		w.sides[side].End(w.pair(side))
		w.send(1-side, linkSignal{"ack", s.id})
	case "ack":
		w.sides[side].Acked(w.pair(side), s.id)
	}
}

func (w *linkWorld) deliverAll() {
	for len(w.wires[0])+len(w.wires[1]) > 0 {
		w.deliver(0)
		w.deliver(1)
	}
}
