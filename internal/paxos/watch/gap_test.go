package watch

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestPossiblyStaleEntryIsReadBeforeReported(t *testing.T) {
	b := newBench(t)
	s := b.f.Subscribe("k", 10)
	b.poll()
	b.notFound(b.get("k"), nil, 20) // a collected tombstone was at 20
	b.takes(s, "current 0")
	b.learn("k", live(15, 0))
	b.takes(s)
	b.notFound(b.get("k"), nil, 20)
	b.takes(s)
	b.learn("k", live(16, 0))
	b.found(b.get("k"), live(16, 0))
	b.takes(s, "chosen k16")
	b.learn("k", live(25, 0))
	require.Empty(t, b.gets())
}

// An entry at exactly the ballot of a get that found nothing belongs to a later put of the same
// node.
func TestEntryAtFloorIsNotStale(t *testing.T) {
	b := newBench(t)
	s := b.watch("k")
	b.poll(paxos.HeldRev{Key: "k", Rev: rev(5)}, paxos.HeldRev{Key: "k"})
	b.notFound(b.get("k"), nil, 9)
	b.takes(s, "missed k0", "erased k0")
	b.learn("k", live(9, 0))
	b.takes(s, "chosen k9")
	b.learn("k", stone(10, 9))
	b.takes(s, "erased k9")

	b.poll(paxos.HeldRev{Key: "k", Rev: rev(11)}, paxos.HeldRev{Key: "k"})
	b.notFound(b.get("k"), nil, 14)
	b.takes(s, "missed k0", "erased k10")
	b.learn("k", live(15, 14)) // the entry at the floor was not reported
	b.takes(s, "missed k0", "chosen k15")
}

// A listing has a floor above an entry that is chosen later, by members with lower promises. If
// only its erasure is learned, the entry was skipped.
func TestSkippedEntryBelowFloorSendsMissed(t *testing.T) {
	b := newBench(t)
	all := b.f.Subscribe("", 10)
	b.poll()
	b.takes(all, "current 0")
	b.poll()
	b.f.raiseFloor(paxos.SlotOf("k"), rev(9))
	b.learn("k", stone(11, 8))
	b.takes(all, "missed k0", "erased k8")
	b.learn("k", live(12, 11))
	b.takes(all, "chosen k12")
}

func TestStaleEntryIsDroppedAfterTombstoneEviction(t *testing.T) {
	b := newBench(t)
	all := b.f.Subscribe("", 10)
	b.poll()
	b.takes(all, "current 0")
	b.learn("k", live(5, 0))
	b.learn("k", stone(6, 5))
	b.takes(all, "chosen k5", "erased k5")
	for i := range maxErasedKeys {
		b.learn(paxos.Key(fmt.Sprint("other", i)), stone(6, 5))
	}
	require.NotContains(t, b.f.known[paxos.SlotOf("k")], paxos.Key("k"), "it is forgotten")
	for range 40000 {
		b.f.Take(all, 100)
	}
	b.poll()
	b.takes(all, "current 0")
	b.learn("k", live(5, 0))
	b.takes(all)
	b.notFound(b.get("k"), nil, 6)
	b.takes(all)
	b.learn("k", live(7, 6))
	b.takes(all, "missed k0", "chosen k7") // no member can report what was at 6 any more
}

// reborn watches a key that was erased and put again. Whether entries were skipped in between is
// still undecided.
func reborn(t *testing.T) (*bench, *Subscriber) {
	b := newBench(t)
	s := b.watch("k")
	b.learn("k", live(5, 0))
	b.learn("k", stone(6, 5))
	b.learn("k", live(9, 0))
	b.takes(s, "chosen k5", "erased k5", "chosen k9")
	return b, s
}

// A possible gap is reported as soon as a member's changes confirm it.
func TestConfirmedGapSendsMissed(t *testing.T) {
	b, s := reborn(t)
	b.poll(paxos.HeldRev{Key: "k", Rev: rev(6), Tombstone: true}, paxos.HeldRev{Key: "k", Rev: rev(7)},
		paxos.HeldRev{Key: "k", Rev: rev(8), Tombstone: true}, paxos.HeldRev{Key: "k", Rev: rev(9)})
	b.takes(s, "missed k0", "chosen k9")
	b.learn("k", stone(10, 9))
	b.learn("k", live(12, 0))
	b.takes(s, "erased k9", "chosen k12")
	b.poll(paxos.HeldRev{Key: "k", Rev: rev(10), Tombstone: true}, paxos.HeldRev{Key: "k"}, paxos.HeldRev{Key: "k", Rev: rev(12)})
	b.takes(s)
	require.Empty(t, b.f.gaps, "the doubt is over")
	require.Empty(t, b.gets())
}

// Other entries can precede the first known one only if a tombstone of the slot was collected since
// the key was seen empty.
func TestGapBeforeFirstEntryNeedsCollection(t *testing.T) {
	b := newBench(t)
	s := b.watch("k")
	first := live(9, 0)
	first.After = rev(8)
	b.learn("k", first)
	b.takes(s, "chosen k9")
	b.poll(paxos.HeldRev{Key: "k", Rev: rev(7)}, paxos.HeldRev{Key: "k", Rev: rev(8), Tombstone: true}, paxos.HeldRev{Key: "k", Rev: rev(9)})
	b.takes(s, "missed k0", "chosen k9")
}

// A restarted member cannot report its earlier changes. Possible gaps then count as real, including
// those that arise before the feed has caught up.
func TestLostHistoryConfirmsPossibleGaps(t *testing.T) {
	b, s := reborn(t)
	restarted := func() paxos.Read {
		b.f.readers[me].cursor = paxos.Cursor{}
		b.poll()
		return b.get("k")
	}
	g := restarted()
	b.takes(s, "missed k0", "chosen k9")
	require.Empty(t, b.f.gaps)
	b.found(g, live(9, 0))
	b.poll()
	b.takes(s)

	b.learn("k", stone(10, 9))
	b.takes(s, "erased k9")
	g = restarted()
	b.found(g, live(12, 0))
	b.takes(s, "missed k0", "chosen k12")
	b.poll()

	b.learn("k", stone(13, 12))
	b.learn("k", live(15, 0))
	b.takes(s, "erased k12", "chosen k15")
	b.poll()
	b.takes(s)
}

// A restarted member lists its keys again with its current floors, which hide entries that were put
// and erased meanwhile.
func TestLostHistoryConfirmsGapBeforeFirstEntry(t *testing.T) {
	b := newBench(t)
	all := b.f.Subscribe("", 10)
	b.poll()
	b.takes(all, "current 0")
	b.f.readers[me].cursor = paxos.Cursor{}
	b.poll(paxos.HeldRev{Key: "k", Rev: rev(12)})
	b.f.raiseFloor(paxos.SlotOf("k"), rev(11))
	first := live(12, 0)
	first.After = rev(11)
	b.found(b.get("k"), first)
	b.takes(all, "missed k0", "chosen k12")
}

// A get that finds an intent instead of a read lock returns the old value with the lock's rev.
// The watch reports that if it has missed the value.
func TestRevsIncreaseAfterGetReturnsRevOfReadLock(t *testing.T) {
	b := newBench(t)
	s := b.watch("k")
	b.learn("k", live(4, 0))
	b.learn("k", swapped(intent(6, 5)))
	b.learn("k", swapped(intent(7, 6)))
	b.found(b.get("k"), swapped(live(6, 0)))
	b.learn("k", swapped(stone(8, 7)))
	b.takes(s, "chosen k4", "missed k0", "chosen k6", "erased k6")
}
