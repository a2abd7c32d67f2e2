package containers

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

type ranked struct{ rank, place int }

func (r *ranked) Before(o *ranked) bool { return r.rank < o.rank }
func (r *ranked) Place() *int           { return &r.place }

// Elements come out in order, except those removed earlier, and the heap shrinks afterwards.
func TestIndexedHeapOrdersRemovesAndShrinks(t *testing.T) {
	var p IndexedHeap[*ranked]
	random := rand.New(rand.NewPCG(1, 2))
	all := make([]ranked, 10_000)
	for i := range all {
		all[i].rank = random.IntN(1000)
		p.Add(&all[i])
		p.Add(&all[i])
	}
	require.Equal(t, len(all), p.Len())
	left := len(all)
	for i := 0; i < len(all); i += 3 {
		p.Remove(&all[i])
		p.Remove(&all[i])
		left--
	}
	for last := 0; left > 0; left-- {
		r := p.First()
		require.NotZero(t, r.place)
		require.GreaterOrEqual(t, r.rank, last)
		last = r.rank
		p.Remove(r)
		require.Zero(t, r.place)
	}
	require.Zero(t, p.Len())
	require.LessOrEqual(t, p.Cap(), MinCapacity)
}
