package ties

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A keySet holds the same keys as a map would.
func TestKeySetMatchesMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		var s keySet
		want := make(map[paxos.Key]bool)
		for range 100 {
			k := paxos.Key(fmt.Sprint(r.IntN(4 * fewKeys)))
			if r.IntN(2) == 0 {
				s.add(k)
				want[k] = true
			} else {
				s.remove(k)
				delete(want, k)
			}
			require.Equal(t, len(want) == 0, s.empty())
			got := s.all()
			slices.Sort(got)
			require.Len(t, got, len(want))
			for _, k := range got {
				require.True(t, want[k])
			}
			require.Len(t, slices.Compact(got), len(want))
		}
	}
}
