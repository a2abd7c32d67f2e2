package seglog

import (
	"path/filepath"
	"slices"
)

// A copy that is unpacked over a log replaces only the segments that it has. The later ones remain.
// This file finds the traces: a segment of another log, or the tail of an older copy, which lacks
// the seal that the log wrote before it continued.

// Strays are the files that may belong to a copy.
type Strays struct {
	// Foreign has the names of the segments of other logs.
	Foreign []string
	// Tails has the segments that lack their seal although later batches exist. No crash leaves
	// one, but damage to the end of a segment may.
	Tails []StrayTail
}

// StrayTail is a segment that ends like the tail of a log.
type StrayTail struct {
	Name string
	// Batches and State are the results of the methods of that log.
	Batches uint64
	State   []byte
}

// outline is what the two ends of a segment show.
type outline struct {
	name   string
	number uint32
	// first is zero if the segment does not begin with a header. It may have another log's ID.
	first, last header
}

// FindStrays examines the ends of all segment files. It must precede Load, and writes nothing.
func (l *Log) FindStrays() (s Strays, err error) {
	numbers := slices.Clone(l.reserve.unlisted)
	for _, g := range l.segments {
		numbers = append(numbers, g.number)
	}
	slices.Sort(numbers)
	var previous outline
	for _, number := range numbers {
		o, err := l.outlineOf(number)
		switch {
		case err != nil:
			return s, err
		case o.first.at == 0:
			continue
		case o.first.id != l.options.ID:
			s.Foreign = append(s.Foreign, o.name)
			continue
		}
		if tail, isStray, err := l.strayTail(previous, o); err != nil {
			return s, err
		} else if isStray {
			s.Tails = append(s.Tails, tail)
		}
		previous = o
	}
	return s, nil
}

// strayTail reports whether a segment, which may be zero, lacks its seal for no reason that the log
// knows. next is the following segment with a commit.
func (l *Log) strayTail(o, next outline) (tail StrayTail, isStray bool, err error) {
	if o.last.at == 0 || o.last.isSeal || o.last.batches >= l.header.batches {
		return tail, false, nil
	}
	// The log erases a retired segment before its next commit, and a crash may leave any sectors.
	mayBeErased := l.segment(o.number) == nil && int64(l.header.aboutOffset) >= l.header.at.offset()
	if mayBeErased {
		return tail, false, nil
	}
	// Heal seals nothing, and omits the number before the segment in which it continues.
	continued, err := l.aboutOf(next.first)
	if err != nil || !slices.Contains(continued.segments, next.number-1) {
		return tail, false, err
	}
	ended, err := l.aboutOf(o.last)
	return StrayTail{o.name, o.last.batches, ended.state}, ended.segments != nil, err
}

func (l *Log) outlineOf(number uint32) (outline, error) {
	o := outline{name: filepath.Base(l.pathOf(segmentInfix, number)), number: number}
	err := l.inspect(number, func(g *segment) (err error) {
		sector := make([]byte, sectorSize)
		if err := g.read(sector, 0); err != nil {
			return err
		}
		first, isHeader := parseAnyHeader(sector, placeOf(number, 0))
		if isHeader {
			o.first = first
		}
		if isHeader && first.id == l.options.ID {
			o.last, _, err = l.lastHeader(g, g.end)
		}
		return err
	})
	return o, err
}

// aboutOf returns the about entry to which a header refers, or zero if that is unreadable.
func (l *Log) aboutOf(h header) (found about, err error) {
	err = l.inspect(h.at.segment(), func(g *segment) error {
		r := l.newScanner(blockSize).reset(g, 0, g.end)
		if e, ok := r.entryAt(min(int64(h.aboutOffset), g.end)); ok && e.kind == kindAbout {
			if a, ok := parseAbout(e.body()); ok {
				found = a
			}
		}
		return r.err
	})
	return found, err
}

// inspect calls read with a segment whose damage the log does not record. It skips an unlisted file
// that it cannot open, which the log does not need.
func (l *Log) inspect(number uint32, read func(*segment) error) error {
	if g := l.segment(number); g != nil {
		return read(&segment{number: number, path: g.path, file: g.file, log: l, end: g.end, length: g.length})
	}
	g, err := l.openSegment(number, 0)
	if err != nil {
		return nil
	}
	defer g.file.Close()
	g.end = g.length
	return read(g)
}
