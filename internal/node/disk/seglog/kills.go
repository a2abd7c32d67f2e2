package seglog

import (
	"encoding/binary"
	"iter"
)

// A kill is the place of a record that is no longer live. The body of a kills entry is a sequence
// of them.
const (
	placeBytes = 8
	// killsPerEntry keeps an entry within about a sector, so that damage costs few kills.
	killsPerEntry = 60
	// killBytes bounds what a kill takes in a full entry.
	killBytes = placeBytes + 1
)

// maxKillsBytes bounds the length of the entries for a number of kills.
func maxKillsBytes(count int) int64 { return int64(count)*killBytes + maxPrefixBytes }

// kills iterates over the places in a kills entry.
func (e *entry) kills() iter.Seq[place] {
	return func(yield func(place) bool) {
		for b := e.body(); len(b) >= placeBytes; b = b[placeBytes:] {
			if !yield(place(binary.BigEndian.Uint64(b))) {
				return
			}
		}
	}
}

// needsKill reports whether a kill must outlast the segment that has it: without the kill, a start
// would then find its record.
func (l *Log) needsKill(in *segment, record place) bool {
	return record.segment() != in.number && record >= l.about.wiped && l.segment(record.segment()) != nil
}

// countKill adds change, which is 1 or -1, to the needed kills of a segment if the kill is needed.
// It is called with mu held.
func (l *Log) countKill(in *segment, record place, change int64) {
	if !l.needsKill(in, record) {
		return
	}
	if change < 0 && in.killsByTarget[record.segment()] == 0 { // Load could not read it
		return
	}
	if in.killsByTarget == nil {
		in.killsByTarget = make(map[uint32]int32)
	}
	in.killsByTarget[record.segment()] += int32(change)
	in.kills += change
	l.usage.kills += change
}

// forgetKills stops counting the kills of the records of a segment. It is called with mu held.
func (l *Log) forgetKills(target uint32) {
	for _, g := range l.segments {
		count := int64(g.killsByTarget[target])
		delete(g.killsByTarget, target)
		g.kills -= count
		l.usage.kills -= count
	}
}
