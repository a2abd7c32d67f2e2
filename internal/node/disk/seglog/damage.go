package seglog

import (
	"maps"
	"slices"
)

// This file records the damage that a log finds, and reports to the owner what it must write again.

// damage is what a log knows to be damaged, apart from its marked segments. It is guarded by mu,
// which even the writer must hold for values, pending and restored.
type damage struct {
	// loss is the result of Loss, and missing has the errors of the listed segments that Open has
	// not found.
	loss    error
	missing []error
	// isLoaded reports that Load has ended. Until then, it alone reports damage.
	isLoaded bool
	// values has the live records with a damaged value. It is true for those that were added to
	// pending since the last scrub began.
	values map[Name]bool
	// lacksPieces reports that a live record may refer to a piece that is not in the index.
	lacksPieces bool
	// owed has the places of the lost records. They are still part of header.digest, so a start
	// finds a loss. restored has those that the next commit removes from it.
	owed     map[place]struct{}
	restored []place
	// pending is the next result of TakeDamage, or nil.
	pending *Damage
}

// Damage is what the owner of a running log must write again.
type Damage struct {
	log *Log
	// Values has the names of the records with a damaged value.
	Values []Name
	// lost has the places of the lost records, and hashes the hashes of their names.
	lost   []place
	hashes map[uint32]struct{}
}

// HasLostRecords reports whether records have left the log because their heads were unreadable.
func (d *Damage) HasLostRecords() bool { return len(d.lost) > 0 }

// MayHaveLost reports whether a lost record has the hash of a name.
func (d *Damage) MayHaveLost(name Name) bool {
	_, hasHash := d.hashes[d.log.hashOf(name)]
	return hasHash
}

// MarkRestored records that each name for which MayHaveLost is true has been committed again, if it
// needs a record. It takes effect with the next commit or Reclaim, and may be called concurrently
// with any method.
func (d *Damage) MarkRestored() {
	l := d.log
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damage.restored = append(l.damage.restored, d.lost...)
}

// TakeDamage returns the damage that no earlier call has returned, or nil. It may be called
// concurrently with any method.
func (l *Log) TakeDamage() *Damage {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.damage.pending
	if d == nil {
		return nil
	}
	l.damage.pending = nil
	isTaken := make(map[Name]bool, len(d.Values))
	d.Values = slices.DeleteFunc(d.Values, func(name Name) bool {
		isNeeded := l.damage.values[name] && !isTaken[name] // it may have been replaced since
		isTaken[name] = true
		return !isNeeded
	})
	if len(d.Values) == 0 && !d.HasLostRecords() {
		return nil
	}
	return d
}

// pending returns the next result of TakeDamage. It is called with mu held.
func (l *Log) pending() *Damage {
	if l.damage.pending == nil {
		l.damage.pending = &Damage{log: l, hashes: make(map[uint32]struct{})}
	}
	return l.damage.pending
}

func (l *Log) report(cause error) {
	if l.OnDamage != nil {
		l.OnDamage(cause)
	}
}

// mark records damage of a segment, unless cause is nil. The cleaner then retires the segment. It
// must be called without mu.
func (g *segment) mark(cause error) {
	if cause == nil || g.damage.Load() != nil {
		return
	}
	first, l := cause, g.log // only this copy is on the heap
	if !g.damage.CompareAndSwap(nil, &first) {
		return
	}
	g.isCondemned.Store(true)
	l.mu.RLock()
	isNews := l.damage.isLoaded && l.segment(g.number) == g // a retired file may have any content
	l.mu.RUnlock()
	if isNews {
		l.report(cause)
	}
}

func damagedValue(g *segment, key string, at place) error {
	return g.damaged("checksum mismatch in the value of %.100q at offset %d", key, at.offset())
}

// verifyValue notes it if a live record or piece has a damaged value.
func (l *Log) verifyValue(g *segment, e *entry) {
	switch {
	case e.hasIntactValue():
	case e.isRecord():
		l.noteValue(e.name(), l.indexedOf(e), damagedValue(g, string(e.key()), e.at))
	case e.kind == kindPiece && e.keyBytes == pieceIDBytes:
		if name, isLive := l.nameOfPiece(e); isLive {
			l.noteValue(name, l.indexedOf(e), damagedValue(g, name.Key, e.at))
		}
	}
}

// nameOfPiece returns the name of the live record that refers to a piece.
func (l *Log) nameOfPiece(e *entry) (_ Name, isLive bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, o := range l.owners {
		if o.has(parsePieceID(e.key())) {
			return o.name, true
		}
	}
	return Name{}, false
}

// noteValue records that the value of a name is damaged, if the record or piece is still live.
func (l *Log) noteValue(name Name, r indexed, cause error) {
	l.mu.Lock()
	isNews := l.index.has(r) && l.addValue(name)
	l.mu.Unlock()
	if isNews {
		l.report(cause)
	}
}

// addValue records a damaged value, and reports whether it was unknown. Load passes its own on, so
// they are not pending. It is called with mu held.
func (l *Log) addValue(name Name) (isNews bool) {
	d := &l.damage
	wasPending, isKnown := d.values[name]
	d.values[name] = d.isLoaded
	if d.isLoaded && !wasPending {
		l.pending().Values = append(l.pending().Values, name)
	}
	return !isKnown
}

// repeatValues makes all damaged values pending again. It is called with mu held.
func (l *Log) repeatValues() {
	for _, name := range slices.Collect(maps.Keys(l.damage.values)) {
		l.damage.values[name] = false
		l.addValue(name)
	}
}

// addLost records an unreadable record or piece that has left the index. It is called with mu held.
func (l *Log) addLost(r indexed) {
	if r.isPiece() {
		l.damage.lacksPieces = true
		return
	}
	d := l.pending()
	d.lost, d.hashes[r.hash], l.damage.owed[r.place()] = append(d.lost, r.place()), struct{}{}, struct{}{}
}

// applyRepairs updates the damaged values and the loss after a commit. It is called with mu held.
func (l *Log) applyRepairs(c *commit) {
	if c.endsLoss {
		l.damage.loss = nil
	}
	for i := 0; i < len(c.changes) && len(l.damage.values) > 0; i++ {
		delete(l.damage.values, c.changes[i].Name)
	}
	if l.damage.lacksPieces {
		l.addOwnersOfLost(c.removed)
	}
}

// addOwnersOfLost records the values that may have lost a piece among some items as damaged. It is
// called with mu held.
func (l *Log) addOwnersOfLost(items []item) {
	isLost := make(map[uint32]bool)
	for _, r := range items {
		if r.isLost && r.isPiece() {
			isLost[r.hash] = true
		}
	}
	if len(isLost) == 0 {
		return
	}
	for _, o := range l.owners {
		for i := range o.pieces.count {
			if isLost[l.hashOf(o.pieces.id(i).name())] {
				l.addValue(o.name)
			}
		}
	}
}

// warnOfLost logs the records that a commit has removed as lost. Their segments are marked, so the
// damage itself has been reported.
func (l *Log) warnOfLost(c *commit) {
	count := 0
	for _, r := range c.removed {
		if r.isLost && !r.isPiece() {
			count++
		}
	}
	if count > 0 {
		l.warn("%d records are unreadable, and must be written again", count)
	}
}

// takeRestored returns the part of header.digest that the next commit no longer owes.
func (l *Log) takeRestored(endsLoss bool) (digest uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := &l.damage
	if endsLoss {
		d.restored = append(d.restored, unknownRecords)
	}
	for _, record := range d.restored {
		if _, isOwed := d.owed[record]; isOwed { // not after a wipe
			digest ^= digestOf(record)
			delete(d.owed, record)
		}
	}
	d.restored = nil
	return digest
}
