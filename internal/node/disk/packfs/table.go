package packfs

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// blockSize is the unit of the extents.
const blockSize = 4096

// The labels of the checksums.
var rootLabel, tableLabel = []byte("root"), []byte("table")

// extent is a range of the host.
type extent struct{ at, length int64 }

func (x extent) end() int64 { return x.at + x.length }

// inode is the identity of a packed file.
type inode struct{ _ byte } // values without a size may have the same address

func (n *inode) IsSame(other vfs.Identity) bool { return other == vfs.Identity(n) }

// packed is the state of a packed file.
type packed struct {
	// name is the path without the prefix.
	name    string
	length  int64
	extents []extent
}

// within returns the ranges of the host that have a range of the file's blocks.
func (p packed) within(at, length int64) (all []extent) {
	for _, x := range p.extents {
		if n := min(x.length-at, length); n > 0 {
			all, length = append(all, extent{x.at + at, n}), length-n
		}
		at = max(at-x.length, 0)
	}
	return all
}

// table describes the host. A table is never changed once readers can see it.
type table struct {
	// own is the length of the host's own content.
	own   int64
	files map[*inode]packed
	// byName is valid once readers can see the table.
	byName map[string]*inode
	// area has two halves, of which one has two copies of the table. It is zero without a root.
	area extent
	root root
}

func (t *table) clone() *table {
	c := *t
	c.files = maps.Clone(t.files)
	return &c
}

func (t *table) hasRoot() bool { return t.root != root{} }

// used returns the ranges that the table and the host need.
func (t *table) used() []extent {
	all := []extent{{0, roundUp(t.own)}, t.area}
	for _, p := range t.files {
		all = append(all, p.extents...)
	}
	return all
}

// gapsBetween returns the other ranges in ascending order. The last one has no end.
func gapsBetween(used []extent) (gaps []extent) {
	slices.SortFunc(used, func(a, b extent) int { return cmp.Compare(a.at, b.at) })
	end := int64(0)
	for _, x := range used {
		if x.at > end {
			gaps = append(gaps, extent{end, x.at - end})
		}
		end = max(end, x.end())
	}
	return append(gaps, extent{end, math.MaxInt64 - end})
}

func roundUp(n int64) int64 { return (n + blockSize - 1) / blockSize * blockSize }

// encode returns the stored form: own and, for each file, the length of the name, the name, the
// length, the number of extents, and their offsets and lengths. The numbers are varints.
func (t *table) encode() []byte {
	b := binary.AppendVarint(nil, t.own)
	for _, p := range slices.SortedFunc(maps.Values(t.files), func(a, b packed) int { return cmp.Compare(a.name, b.name) }) {
		b = append(binary.AppendVarint(b, int64(len(p.name))), p.name...)
		b = binary.AppendVarint(binary.AppendVarint(b, p.length), int64(len(p.extents)))
		for _, x := range p.extents {
			b = binary.AppendVarint(binary.AppendVarint(b, x.at), x.length)
		}
	}
	return b
}

// decode is the reverse of encode. It reports whether the table is valid.
func (t *table) decode(b []byte) (ok bool) {
	ok = true
	next := func(limit int64) int64 {
		n, used := binary.Varint(b)
		ok = ok && used > 0 && n >= 0 && n <= limit
		if !ok {
			return 0
		}
		b = b[used:]
		return n
	}
	const maxOffset = math.MaxInt64 / 4
	for t.own = next(maxOffset); ok && len(b) > 0; {
		nameBytes := next(int64(len(b)) - 2)
		p := packed{name: string(b[:nameBytes])}
		b = b[nameBytes:]
		p.length = next(maxOffset)
		for range next(int64(len(b))) {
			p.extents = append(p.extents, extent{next(maxOffset), next(maxOffset)})
		}
		t.files[new(inode)] = p
	}
	return ok
}

// root locates the table. Its sector has a checksum, and then these fields.
type root struct {
	AreaAt, AreaBytes int64
	// TableAt is the offset of one of the halves of the area.
	TableAt    int64
	TableBytes uint32
	Checksum   uint32
}

// tablesAt returns the offsets of the copies of the table, each of which has a quarter of the area.
func (r root) tablesAt() []int64 { return []int64{r.TableAt, r.TableAt + r.AreaBytes/4} }

func (r root) encode() []byte {
	sector := make([]byte, vfs.SectorSize)
	if r != (root{}) {
		fields, _ := binary.Append(nil, binary.BigEndian, r) // they have fixed sizes
		copy(sector, seal.Add(rootLabel, fields))
	}
	return sector
}

// parseRoot returns zero unless the sector has an intact root.
func parseRoot(sector []byte) (r root) {
	if fields, isIntact := seal.Strip(rootLabel, sector[:seal.Length+binary.Size(r)]); isIntact {
		_, _ = binary.Decode(fields, binary.BigEndian, &r) // they have its size
	}
	return r
}
