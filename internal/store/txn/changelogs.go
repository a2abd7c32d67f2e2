package txn

import (
	"context"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// changeLogs follows the inventories of a backup's quorum, and derives the keys that the backup has
// to read.
type changeLogs struct {
	source BackupSource
	// cursors has the first unread change of each member.
	cursors []paxos.Cursor
	// outdated has the keys of which a member has reported a rev that no later read has reached,
	// with the last rev that each member has reported. A read that finds an older entry does not
	// suffice: the member's entry may be chosen afterwards, and the member does not log that.
	outdated map[paxos.Key][]paxos.Rev
}

var errLogLost = fmt.Errorf("%w: a member has restarted, or its change log has overflowed", ErrBackupInterrupted)

// openChangeLogs starts at the current end of each log.
func openChangeLogs(ctx context.Context, source BackupSource) (*changeLogs, error) {
	l := &changeLogs{source: source, outdated: make(map[paxos.Key][]paxos.Rev)}
	ends, err := l.findEnds(ctx)
	l.cursors = ends
	return l, err
}

// findEnds returns the end of each log. A member replies with it to a cursor of no log.
func (l *changeLogs) findEnds(ctx context.Context) (ends []paxos.Cursor, err error) {
	replies, err := l.source.Inventories(ctx, slices.Repeat([]paxos.Cursor{{Slot: paxos.Slots}}, l.source.Members()))
	for _, inv := range replies {
		ends = append(ends, paxos.Cursor{Log: inv.Next.Log, Seq: inv.Next.Seq, Slot: paxos.Slots})
	}
	return ends, err
}

// request returns the members' replies to cursors, unless a member cannot continue from its own.
func (l *changeLogs) request(ctx context.Context, from []paxos.Cursor) ([]paxos.Inventory, error) {
	replies, err := l.source.Inventories(ctx, from)
	for i, inv := range replies {
		if inv.Next.Log != from[i].Log || inv.Next.Slot < from[i].Slot {
			return nil, errLogLost
		}
	}
	return replies, err
}

// listAfter returns the keys that the members list after a position, up to the position until at
// which the shortest reply ends.
func (l *changeLogs) listAfter(ctx context.Context, at paxos.Place) (keys []paxos.Key, until paxos.Place, err error) {
	from := slices.Clone(l.cursors)
	for i := range from {
		from[i].Slot, from[i].After = at.Slot, at.Key
	}
	replies, err := l.request(ctx, from)
	if err != nil {
		return nil, at, err
	}
	until = paxos.Place{Slot: paxos.Slots}
	for _, inv := range replies {
		if next := (paxos.Place{Slot: inv.Next.Slot, Key: inv.Next.After}); next.Compare(until) < 0 {
			until = next
		}
	}
	var places []paxos.Place
	for member, inv := range replies {
		for _, h := range inv.Held {
			if p := (paxos.Place{Slot: paxos.SlotOf(h.Key), Key: h.Key}); !h.Rev.IsZero() && p.Compare(until) <= 0 {
				places = append(places, p)
				l.recordReported(member, h)
			}
		}
	}
	slices.SortFunc(places, paxos.Place.Compare)
	for _, p := range slices.Compact(places) {
		keys = append(keys, p.Key)
	}
	return keys, until, nil
}

// readToEnd records at least the changes that the members have logged before the call.
func (l *changeLogs) readToEnd(ctx context.Context) error {
	if isComplete, err := l.readNext(ctx); err != nil || isComplete {
		return err
	}
	ends, err := l.findEnds(ctx) // logs that keep growing might never be read to their current end
	for member, end := range ends {
		for err == nil && (l.cursors[member].Log != end.Log || l.cursors[member].Seq < end.Seq) {
			_, err = l.readNext(ctx)
		}
	}
	return err
}

// readNext records one reply of each member, and reports whether all logs were read to their end.
func (l *changeLogs) readNext(ctx context.Context) (isComplete bool, err error) {
	replies, err := l.request(ctx, l.cursors)
	if err != nil {
		return false, err
	}
	isComplete = true
	for member, inv := range replies {
		for _, h := range inv.Held {
			l.recordReported(member, h)
		}
		l.cursors[member].Seq, isComplete = inv.Next.Seq, isComplete && inv.End
	}
	return isComplete, nil
}

// recordReported records the rev that a member stores for a key. It is zero after a collection,
// which needs no read of its own: the member has reported the tombstone, if it has reported the
// key.
func (l *changeLogs) recordReported(member int, h paxos.HeldRev) {
	reported := l.outdated[h.Key]
	if reported == nil {
		if h.Rev.IsZero() {
			return
		}
		reported = make([]paxos.Rev, len(l.cursors))
		l.outdated[h.Key] = reported
	}
	reported[member] = h.Rev
}

// recordSaved records the rev that a read has found. The read must have begun after the last
// report.
func (l *changeLogs) recordSaved(key paxos.Key, rev paxos.Rev) {
	if !slices.ContainsFunc(l.outdated[key], rev.Less) {
		delete(l.outdated, key)
	}
}
