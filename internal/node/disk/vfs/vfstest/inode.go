package vfstest

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// content is the content of a sector. It is immutable, so clones share it; nil means zeros.
type content = *[vfs.SectorSize]byte

// sectors is the content of a file. Sectors beyond its end are zero.
type sectors []content

func (s sectors) get(index int64) content {
	if index >= int64(len(s)) {
		return nil
	}
	return s[index]
}

func (s *sectors) set(index int64, c content) {
	if missing := int(index) + 1 - len(*s); missing > 0 && c != nil {
		*s = append(*s, make(sectors, missing)...)
	}
	if index < int64(len(*s)) {
		(*s)[index] = c
	}
}

// write returns the range of the sectors that it has changed.
func (s *sectors) write(data []byte, at int64) (first, end int64) {
	first = at / vfs.SectorSize
	for end = first; len(data) > 0; end++ {
		var sector [vfs.SectorSize]byte
		if old := s.get(end); old != nil {
			sector = *old
		}
		n := copy(sector[at%vfs.SectorSize:], data)
		data, at = data[n:], at+int64(n)
		if sector == [vfs.SectorSize]byte{} {
			s.set(end, nil)
		} else {
			s.set(end, new(sector))
		}
	}
	return first, end
}

func (s sectors) read(into []byte, at int64) {
	for len(into) > 0 {
		within := at % vfs.SectorSize
		n := min(vfs.SectorSize-within, int64(len(into)))
		if c := s.get(at / vfs.SectorSize); c != nil {
			copy(into, c[within:])
		} else {
			clear(into[:n])
		}
		into, at = into[n:], at+n
	}
}

// cut zeroes everything from length on.
func (s *sectors) cut(length int64) {
	if within := length % vfs.SectorSize; within > 0 {
		s.write(make([]byte, vfs.SectorSize-within), length)
	}
	*s = (*s)[:min(int64(len(*s)), roundUp(length, vfs.SectorSize))]
}

// roundUp returns the number of units that n bytes need.
func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit }

// An inode is a file, whatever its path is.
type inode struct {
	number     int64
	version    int64
	opened     int
	isUnlinked bool

	cached, durable       sectors
	length, durableLength int64
	unsynced              []fileChange
	// replaced has, for each sector, the last content other than zeros that the disk has replaced.
	replaced sectors
	// unreadable has the indexes of the sectors whose reads fail.
	unreadable []int64
	blocks     []block
	copies     []int64 // the blocks that have a second copy until the next sync
}

// A fileChange writes a sector or sets the length.
type fileChange struct {
	kind    changeKind
	at      int64 // the index of the sector, or the length
	content content
}

type changeKind int8

const (
	written changeKind = iota
	extended
	truncated
)

func (n *inode) info() vfs.Info {
	return vfs.Info{Size: n.length, Modified: time.Unix(n.version, 0), Identity: identity{inode: n.number}}
}

func (n *inode) write(data []byte, at int64) {
	if len(data) == 0 {
		return
	}
	n.version++
	n.extend(at + int64(len(data)))
	for index, end := n.cached.write(data, at); index < end; index++ {
		n.unsynced = append(n.unsynced, fileChange{written, index, n.cached.get(index)})
	}
}

func (n *inode) extend(length int64) {
	if length > n.length {
		n.length = length
		n.unsynced = append(n.unsynced, fileChange{kind: extended, at: length})
	}
}

func (n *inode) truncate(length int64) {
	n.version++
	n.length = length
	n.cached.cut(length)
	n.unsynced = append(n.unsynced, fileChange{kind: truncated, at: length})
}

func (n *inode) persist(c fileChange) {
	switch c.kind {
	case written:
		if old := n.durable.get(c.at); old != nil && (c.content == nil || *old != *c.content) {
			n.replaced.set(c.at, old)
		}
		n.durable.set(c.at, c.content)
		n.unreadable = slices.DeleteFunc(n.unreadable, func(index int64) bool { return index == c.at })
	case truncated:
		n.durable.cut(c.at)
		n.durableLength = c.at
	case extended:
		n.durableLength = c.at
	}
}

func (n *inode) sync() {
	for _, c := range n.unsynced {
		n.persist(c)
	}
	n.unsynced = n.unsynced[:0]
}

// failSync behaves like Linux: some sectors do not reach the disk, but all then count as clean.
func (n *inode) failSync(random *rand.Rand) {
	isKept := newLottery(random)
	n.unsynced = slices.DeleteFunc(n.unsynced, func(c fileChange) bool { return c.kind == written && !isKept() })
	n.sync()
}

// cutPower keeps any of the unsynced writes, and the changes of the length up to any point.
func (n *inode) cutPower(random *rand.Rand) {
	isKept := newLottery(random)
	lengthsUntil := len(n.unsynced)
	if random.IntN(2) == 0 {
		lengthsUntil = random.IntN(lengthsUntil + 1)
	}
	for i, c := range n.unsynced {
		if c.kind == written && isKept() || c.kind != written && i < lengthsUntil {
			n.persist(c)
		}
	}
	n.unsynced = nil
	n.durable.cut(n.durableLength)
	n.cached, n.length = slices.Clone(n.durable), n.durableLength
}

// evict reads the clean sectors from the disk again.
func (n *inode) evict() {
	disk := inode{durable: slices.Clone(n.durable), unsynced: slices.Clone(n.unsynced)}
	disk.sync()
	n.cached = disk.durable
}

// newLottery returns a function that decides whether a change is kept. The odds vary, so that it is
// common to keep none, all, or all but a few.
func newLottery(random *rand.Rand) (isKept func() bool) {
	odds := [...]float64{0, 0.1, 0.5, 0.5, 0.9, 1}
	p := odds[random.IntN(len(odds))]
	return func() bool { return random.Float64() < p }
}

func (n *inode) clone() *inode {
	c := *n
	c.opened, c.unreadable = 0, slices.Clone(n.unreadable)
	c.cached, c.durable, c.replaced = slices.Clone(n.cached), slices.Clone(n.durable), slices.Clone(n.replaced)
	c.unsynced, c.blocks, c.copies = slices.Clone(n.unsynced), slices.Clone(n.blocks), slices.Clone(n.copies)
	return &c
}
