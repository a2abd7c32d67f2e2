package seglog

import "bytes"

// This file finds the last complete commit of a segment.

// findEnd sets the end of a segment to that of its last sector that is not blank.
func (g *segment) findEnd() error {
	at, err := g.lastSector(g.length, func(at int64, sector []byte) bool {
		g.witness = witnessOf(at, sector)
		return !isBlank(sector)
	})
	g.end = at + sectorSize
	if at < 0 {
		g.end, g.witness = 0, witness{}
	}
	return err
}

// lastHeader returns the last intact header before an offset, and its witness; zero if there is
// none.
func (l *Log) lastHeader(g *segment, before int64) (h header, w witness, err error) {
	at, err := g.lastSector(before, func(at int64, sector []byte) (ok bool) {
		h, ok = parseHeader(sector, l.options.ID, placeOf(g.number, at))
		w = witnessOf(at, sector)
		return ok
	})
	if at < 0 {
		return header{}, witness{}, err
	}
	return h, w, err
}

// recover returns the header of the last commit of a segment that is not torn, or zero, and sets
// the end of the segment to that of the commit. It also reports whether anything follows the end.
func (l *Log) recover(g *segment) (h header, hasRemains bool, err error) {
	if err := g.findEnd(); err != nil {
		return h, false, err
	}
	written := g.end
	h, g.witness, err = l.lastHeader(g, written)
	if err != nil {
		return h, false, err
	}
	isTorn, err := l.isTorn(g, &h, written)
	if isTorn {
		h, err = l.headerBefore(g, h.at.offset())
	} else if err == nil && h.end() < written && !h.isSeal {
		err = checkBlank(g, h.end()) // only a torn commit that lacks its header may follow
	}
	g.end = h.end()
	return h, g.end < written, err
}

// isTorn reports whether the commit of the last header is torn. If it is damaged instead, Load
// finds out what that costs. written is the offset from which the file has only zeros.
func (l *Log) isTorn(g *segment, h *header, written int64) (bool, error) {
	if h.at == 0 {
		return false, nil
	}
	if !h.isSeal && g.length < int64(h.fileLength) { // a sealed file may have been trimmed
		return false, g.damaged("it has %d bytes, expected %d", g.length, h.fileLength)
	}
	commit := make([]byte, min(h.end(), g.length)-h.at.offset())
	if err := g.read(commit, h.at.offset()); err != nil {
		return false, err
	}
	// A later commit shows that this one was synced.
	if written <= h.end() && countBlank(commit) > h.blankSectors {
		return true, nil
	}
	l.lastCommit = commit
	return false, nil
}

// headerBefore returns the header of the commit that ends at an offset, or zero if that is 0.
func (l *Log) headerBefore(g *segment, offset int64) (h header, err error) {
	h, g.witness, err = l.lastHeader(g, offset)
	if err == nil && h.end() != offset {
		err = g.damaged("the commit before offset %d is unreadable", offset)
	}
	return h, err
}

// checkBlank returns an error if a sector may have had a header. A flipped bit does not count.
func checkBlank(g *segment, offset int64) error {
	sector := make([]byte, sectorSize)
	if err := g.read(sector, offset); err != nil || bytes.Count(sector, []byte{0}) >= sectorSize-1 {
		return err
	}
	if offset == 0 {
		return g.damaged("it is corrupt, or belongs to another data directory")
	}
	return g.damaged("checksum mismatch at offset %d", offset)
}
