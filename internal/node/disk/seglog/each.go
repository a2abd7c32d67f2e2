package seglog

import (
	"cmp"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// Each calls f with each live record of a loaded log, in the order of the files, until f fails. f
// may read the log, but must not write it. If records have become unreadable since Load, and are
// not restored, Each passes on the others, and then returns fault.ErrDamaged.
func (l *Log) Each(f func(*Record) error) (damage error) {
	r := l.newScanner(cleanChunkBytes)
	for _, g := range l.segments {
		remaining, err := l.eachIn(r.reset(g, l.firstOffset(g), g.end), f)
		if err != nil {
			return err
		}
		if remaining > 0 {
			cause := cmp.Or(r.damage, g.damaged("a live record is missing"))
			g.mark(cause)
			damage = cmp.Or(damage, cause)
		}
	}
	if count := l.countUnrestored(); damage == nil && count > 0 {
		return fmt.Errorf("%w: %d records are lost", fault.ErrDamaged, count)
	}
	return damage
}

// eachIn is Each for one segment. It returns the live bytes that the scan has not met.
func (l *Log) eachIn(r *scanner, f func(*Record) error) (remaining int64, err error) {
	var record Record
	for remaining = r.segment.live; remaining > 0; {
		e, ok := r.next()
		if !ok {
			return remaining, r.err
		}
		if !e.isIndexed() || !l.index.has(l.indexedOf(&e)) {
			continue
		}
		remaining -= e.size()
		if !e.isRecord() {
			continue
		}
		if err := l.decode(&record, r.segment, &e); err != nil {
			return remaining, err
		}
		if err := f(&record); err != nil {
			return remaining, err
		}
	}
	return 0, nil
}

func (l *Log) countUnrestored() int {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return len(l.damage.owed) - len(l.damage.restored)
}
