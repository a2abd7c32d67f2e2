package seglog

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"math/bits"
)

// An entry has this layout. All but the value is its head.
//
//	tag             2 bytes, derived from the log's ID and the entry's place
//	checksum        4 bytes, a CRC-32C of the rest of the head, whose seed is derived likewise
//	kind            1 byte, whose highest bit is the flag
//	lengths         3 varints: of the key, of the body, and twice that of the value
//	key, body
//	value checksum  4 bytes, a CRC-32C of the value; absent if that is empty
//	value
//
// If the value is in pieces (pieces.go), the third varint is twice their number plus one, and the
// entry ends with the ID of the first piece, and the length and the checksum of the whole value.
//
// The tag rejects almost every position at which no entry begins, without computing a checksum.
const (
	tagBytes      = 2
	checksumBytes = 4
	stampBytes    = tagBytes + checksumBytes
	// maxPrefixBytes bounds the part before the key.
	maxPrefixBytes = stampBytes + 1 + 3*binary.MaxVarintLen32
	flagBit        = 0x80
)

// The kinds of the entries that are no records.
const (
	kindHeader Kind = iota + 1
	kindAbout
	kindKills
	kindPiece
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// place is where an entry begins: the number of its segment, and then its offset. Later entries
// have higher places, and none has the place 0.
type place uint64

func placeOf(segment uint32, offset int64) place { return place(segment)<<32 | place(offset) }

func (p place) segment() uint32 { return uint32(p >> 32) }
func (p place) offset() int64   { return int64(uint32(p)) }

// mix is the finalizer of SplitMix64. Its results are part of the disk format.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// saltOf returns the tag of an entry, whose first byte is never 0, and the seed of its checksum.
func saltOf(id uint64, at place) (tag uint16, seed uint32) {
	x := mix(id + mix(uint64(at)))
	return uint16(x>>48) | 0x100, uint32(x)
}

// layout is the content of the part of an entry before its key.
type layout struct {
	kind      Kind
	isFlagged bool
	// keyAt is the length of that part.
	keyAt, keyBytes, bodyBytes, valueBytes int64
	pieceCount                             uint32
}

// lengths returns the three varints.
func (y *layout) lengths() [3]uint64 {
	value := 2 * uint64(y.valueBytes)
	if y.pieceCount > 0 {
		value = 2*uint64(y.pieceCount) + 1
	}
	return [...]uint64{uint64(y.keyBytes), uint64(y.bodyBytes), value}
}

func (y *layout) headBytes() int64 {
	n := y.keyAt + y.keyBytes + y.bodyBytes
	if y.valueBytes > 0 {
		n += checksumBytes
	}
	if y.pieceCount > 0 {
		n += pieceRangeBytes
	}
	return n
}

func (y *layout) size() int64 { return y.headBytes() + y.valueBytes }

// parseLayout parses the beginning of what may be an entry. It checks only the tag.
func parseLayout(b []byte, id uint64, at place) (y layout, ok bool) {
	if len(b) <= stampBytes || b[0] == 0 {
		return y, false
	}
	if tag, _ := saltOf(id, at); binary.BigEndian.Uint16(b) != tag {
		return y, false
	}
	y.kind, y.isFlagged = Kind(b[stampBytes]&^flagBit), b[stampBytes]&flagBit != 0
	y.keyAt = stampBytes + 1
	for _, length := range [...]*int64{&y.keyBytes, &y.bodyBytes, &y.valueBytes} {
		n, used := binary.Uvarint(b[y.keyAt:])
		if used <= 0 || n > math.MaxInt32 {
			return y, false
		}
		*length, y.keyAt = int64(n), y.keyAt+int64(used)
	}
	if y.valueBytes%2 == 1 {
		y.pieceCount, y.valueBytes = uint32(y.valueBytes/2), 0
	}
	y.valueBytes /= 2
	return y, true
}

// entry is an entry whose head is intact.
type entry struct {
	layout
	at place
	// bytes is the whole entry.
	bytes []byte
}

// parseEntry parses the entry with which b begins, and verifies its head.
func parseEntry(b []byte, id uint64, at place) (e entry, ok bool) {
	e.layout, ok = parseLayout(b, id, at)
	if !ok || e.size() > int64(len(b)) {
		return e, false
	}
	e.at, e.bytes = at, b[:e.size()]
	return e, e.hasIntactHead(id)
}

func (e *entry) hasIntactHead(id uint64) bool {
	_, seed := saltOf(id, e.at)
	return binary.BigEndian.Uint32(e.bytes[tagBytes:]) == crc32.Update(seed, castagnoli, e.bytes[stampBytes:e.headBytes()])
}

func (e *entry) key() []byte   { return e.bytes[e.keyAt:][:e.keyBytes] }
func (e *entry) body() []byte  { return e.bytes[e.keyAt+e.keyBytes:][:e.bodyBytes] }
func (e *entry) value() []byte { return e.bytes[e.headBytes():] }

func (e *entry) pieces() pieceRange {
	if e.pieceCount == 0 {
		return pieceRange{}
	}
	return parsePieceRange(e.bytes[e.headBytes()-pieceRangeBytes:], e.pieceCount)
}

func (e *entry) isRecord() bool { return e.kind >= MinKind }

// isIndexed reports whether the index has the entry while it is live.
func (e *entry) isIndexed() bool { return e.isRecord() || e.kind == kindPiece }

func (e *entry) name() Name { return Name{e.kind, string(e.key())} }

func (e *entry) hasName(n Name) bool { return e.kind == n.Kind && string(e.key()) == n.Key }

func (e *entry) hasIntactValue() bool {
	return e.valueBytes == 0 ||
		binary.BigEndian.Uint32(e.bytes[e.headBytes()-checksumBytes:]) == crc32.Checksum(e.value(), castagnoli)
}

func (e *entry) location() location {
	return location{e.at.segment(), uint32(e.at.offset()), uint32(len(e.bytes))}
}

// appendEntry appends an entry without its tag and its checksum, which depend on its place: see
// stamp. It also returns the length of the head.
func appendEntry(b []byte, r *Record) (_ []byte, headBytes int) {
	start, kind := len(b), byte(r.Kind)
	if r.IsFlagged {
		kind |= flagBit
	}
	b = append(append(b, make([]byte, stampBytes)...), kind)
	y := r.layout()
	for _, length := range y.lengths() {
		b = binary.AppendUvarint(b, length)
	}
	b = append(append(b, r.Key...), r.Body...)
	if r.pieces.count > 0 {
		b = r.pieces.append(b)
	}
	if r.Value == "" {
		return b, len(b) - start
	}
	valueAt := len(b) + checksumBytes
	b = append(append(b, make([]byte, checksumBytes)...), r.Value...)
	binary.BigEndian.PutUint32(b[valueAt-checksumBytes:], crc32.Checksum(b[valueAt:], castagnoli))
	return b, valueAt - start
}

// stamp sets the tag and the checksum in the head of an entry.
func stamp(head []byte, id uint64, at place) {
	tag, seed := saltOf(id, at)
	binary.BigEndian.PutUint16(head, tag)
	binary.BigEndian.PutUint32(head[tagBytes:], crc32.Update(seed, castagnoli, head[stampBytes:]))
}

func (r *Record) layout() layout {
	y := layout{keyAt: stampBytes + 1, pieceCount: r.pieces.count}
	y.keyBytes, y.bodyBytes, y.valueBytes = int64(len(r.Key)), int64(len(r.Body)), int64(len(r.Value))
	for _, length := range y.lengths() {
		y.keyAt += int64(bits.Len64(length|1)+6) / 7
	}
	return y
}

// Size returns the bytes that the record takes in the log, without the heads of any pieces.
func (r *Record) Size() int64 {
	y := r.layout()
	return y.size()
}
