package ties

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Ties to nodes with the same creation have the same hash.
func TestWatchedTiesWithEqualHashesStayDistinct(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	var s watchedTies
	want := make(map[paxos.Tie]*watched)
	for range 1000 {
		g := paxos.Tie{Kind: paxos.TieNode, Node: fmt.Sprint(r.IntN(4)), Creation: r.Uint32N(2)}
		require.True(t, want[g] == s.get(g))
		if w := want[g]; w != nil {
			s.remove(w)
			delete(want, g)
		} else {
			want[g] = s.add(g)
		}
		require.True(t, want[g] == s.get(g))
		require.True(t, maps.Equal(want, maps.Collect(s.all())))
	}
}
