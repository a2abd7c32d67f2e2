package packfs

import (
	"errors"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// minAreaBytes is the length of the first area. The table of a new store takes a small part of it.
const minAreaBytes = 4 * blockSize

// change lets edit change a copy of the table, and makes that durable.
func (s *FS) change(edit func(next *table) error) error {
	s.isUsed = true
	if err := s.settle(); err != nil {
		return err
	}
	next := s.table.Load().clone()
	err := edit(next)
	if err == nil {
		err = s.writeTable(next)
	}
	if err == nil {
		if err := s.writeRoot(next.root); err != nil {
			return err // either table may be durable, so the ranges of both must stay
		}
		s.publish(next)
	}
	s.releaseGaps()
	return err
}

// settle makes sure that the current root is the durable one. That is unknown after a failed
// change, and after a start: a failed sync of the last run may have left it only in the page cache.
func (s *FS) settle() error {
	if s.isSettled || !s.isUsed {
		return nil
	}
	return s.writeRoot(s.table.Load().root)
}

func (s *FS) writeRoot(r root) error {
	err := s.writeCopies(r.encode(), s.options.RootsAt)
	s.isSettled = err == nil
	return err
}

// writeCopies durably writes the same bytes at some offsets.
func (s *FS) writeCopies(b []byte, offsets []int64) error {
	for _, at := range offsets {
		if _, err := s.options.Host.WriteAt(b, at); err != nil {
			return err
		}
	}
	return s.options.Host.Sync()
}

// writeTable durably writes a table beside the current one, and sets its root.
func (s *FS) writeTable(next *table) error {
	encoded := next.encode()
	at := next.area.at
	if next.root.TableAt == at {
		at += next.area.length / 2
	}
	// The area grows early, so that a full disk stops no renaming or removal.
	if area, isBetter := s.betterArea(next, 8*int64(len(encoded))); isBetter {
		err := vfs.WriteZeros(s.options.Host, area.at, area.length)
		if err == nil {
			next.area, at = area, area.at
		} else if !vfs.LacksSpace(err) || int64(len(encoded)) > next.area.length/4 {
			return err
		}
	}
	next.root = root{next.area.at, next.area.length, at, uint32(len(encoded)), seal.Checksum(tableLabel, encoded)}
	return s.writeCopies(encoded, next.root.tablesAt())
}

// betterArea returns an area of at least a length, if the current one is too short or there is an
// earlier one. The earlier one lets the host shrink.
func (s *FS) betterArea(next *table, length int64) (area extent, isBetter bool) {
	area.length = max(next.area.length, minAreaBytes)
	for area.length < length {
		area.length *= 2
	}
	gaps := s.gaps(next)
	area.at = gaps[slices.IndexFunc(gaps, func(x extent) bool { return x.length >= area.length })].at
	return area, area.length > next.area.length || area.at < next.area.at
}

// gaps returns the ranges that neither the current table nor the next one uses.
func (s *FS) gaps(next *table) []extent {
	return gapsBetween(append(s.table.Load().used(), next.used()...))
}

// gapsFor returns the gaps from which to take some bytes. If files took the short ones, the extents
// would become ever shorter. Those are taken only if they still occupy the disk.
func (s *FS) gapsFor(next *table, bytes int64) []extent {
	const maxNewExtents = 4
	return slices.DeleteFunc(s.gaps(next), func(x extent) bool { return x.length < bytes/maxNewExtents && s.keptBytes.Load() == 0 })
}

// resize sets the length of a file in the next table. New bytes are zero.
func (s *FS) resize(next *table, n *inode, length int64) error {
	p := next.files[n]
	p.extents = p.within(0, roundUp(length))
	lacking := roundUp(length) - roundUp(p.length)
	gaps := s.gapsFor(next, lacking)
	for ; lacking > 0; gaps = gaps[1:] {
		added := extent{gaps[0].at, min(gaps[0].length, lacking)}
		lacking -= added.length
		if last := len(p.extents) - 1; last >= 0 && p.extents[last].end() == added.at {
			p.extents[last].length += added.length
		} else {
			p.extents = append(p.extents, added)
		}
	}
	for _, x := range p.within(p.length, length-p.length) {
		if err := vfs.WriteZeros(s.options.Host, x.at, x.length); err != nil {
			return err
		}
	}
	p.length = length
	next.files[n] = p
	return nil
}

// releaseGaps returns the unused ranges to the outer file system. They are reused in any case, so
// it ignores errors.
func (s *FS) releaseGaps() {
	t, kept := s.table.Load(), int64(0)
	gaps := gapsBetween(t.used())
	for _, x := range gaps[:len(gaps)-1] {
		if errors.Is(s.options.Host.Deallocate(x.at, x.length), errors.ErrUnsupported) {
			kept += x.length
		}
	}
	s.keptBytes.Store(kept)
	end := gaps[len(gaps)-1].at
	if info, err := s.options.Host.Stat(); err == nil && info.Size > end {
		_ = s.options.Host.Truncate(end)
	}
}
