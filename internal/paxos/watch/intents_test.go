package watch

import (
	"testing"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func intent(n, prev uint64) *paxos.Entry {
	return &paxos.Entry{Rev: rev(n), Prev: rev(prev), Value: paxos.Value([]byte{paxos.IntentTag})}
}

// swapped gives an entry the lineage of a swap or delete.
func swapped(e *paxos.Entry) *paxos.Entry {
	e.Lineage = &paxos.Lineage{}
	return e
}

func TestIntentIsNeitherReportedNorAGap(t *testing.T) {
	for name, c := range map[string]struct {
		entries []*paxos.Entry
		want    []string
	}{
		"pending":         {[]*paxos.Entry{live(5, 0), intent(6, 5)}, []string{"chosen k5"}},
		"set":             {[]*paxos.Entry{live(5, 0), intent(6, 5), intent(6, 5), swapped(live(7, 6))}, []string{"chosen k5", "chosen k7"}},
		"deleted":         {[]*paxos.Entry{live(5, 0), intent(6, 5), swapped(stone(7, 6))}, []string{"chosen k5", "erased k5"}},
		"created":         {[]*paxos.Entry{intent(6, 0), swapped(live(7, 6))}, []string{"chosen k7"}},
		"only checked":    {[]*paxos.Entry{intent(5, 0), swapped(stone(6, 5)), intent(7, 6), swapped(stone(8, 7))}, nil},
		"after a gap":     {[]*paxos.Entry{live(5, 0), intent(8, 7), swapped(live(9, 8))}, []string{"chosen k5", "missed k0", "chosen k9"}},
		"erased by a tie": {[]*paxos.Entry{live(5, 0), intent(6, 5), stone(7, 6)}, []string{"chosen k5", "missed k0", "erased k6"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			s := b.watch("k")
			for _, e := range c.entries {
				b.learn("k", e)
			}
			b.takes(s, c.want...)
		})
	}
}

func TestIntentRefreshesKey(t *testing.T) {
	b := newBench(t)
	s := b.watch("k")
	b.learn("k", intent(6, 0))
	b.found(b.get("k"), swapped(live(7, 6)))
	b.takes(s, "chosen k7")
}
