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

// A get that waits for one transaction can find the intent of the next. It then returns the old
// value with the rev of the read lock that this intent has replaced, and without a predecessor.
func TestValueBehindReadLock(t *testing.T) {
	for name, c := range map[string]struct {
		learned []*paxos.Entry
		want    []string
	}{
		"reported before": {
			[]*paxos.Entry{live(5, 4), intent(7, 5), intent(8, 7)},
			[]string{"chosen k5", "chosen k9"},
		},
		"behind two read locks": {
			[]*paxos.Entry{live(5, 4), intent(6, 5), intent(7, 6), intent(8, 7)},
			[]string{"chosen k5", "chosen k9"},
		},
		"not reported before": {
			[]*paxos.Entry{intent(7, 5), intent(8, 7)},
			[]string{"missed k0", "chosen k7", "chosen k9"},
		},
		"read lock not learned": {
			[]*paxos.Entry{live(5, 4), intent(8, 7)},
			[]string{"chosen k5", "missed k0", "chosen k7", "chosen k9"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			s := b.watch("k")
			b.learn("k", live(3, 0))
			b.takes(s, "chosen k3")
			b.learn("k", intent(4, 3))
			get := b.get("k")
			for _, e := range c.learned {
				b.learn("k", swapped(e))
			}
			b.found(get, swapped(live(7, 0)))
			b.learn("k", swapped(live(9, 8)))
			b.takes(s, c.want...)
		})
	}
}
