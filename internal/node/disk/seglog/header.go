package seglog

import (
	"encoding/binary"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

const (
	sectorSize = vfs.SectorSize
	// padding fills the last sector of a commit. It is not 0, so that no flipped bit makes that
	// sector blank.
	padding = 0xff
	// headerBodyBytes is the length of the body of a header, and headerBytes that of the entry.
	headerBodyBytes = 4*8 + 4*4 + 1
	headerBytes     = stampBytes + 1 + 3 + headerBodyBytes
)

// header is the first entry of a commit, and so begins a sector.
type header struct {
	// at is not stored.
	at place
	// id is the log's. With it, a segment can be read without any other file.
	id uint64
	// batches is the result of Log.Batches.
	batches uint64
	// digest combines the results of digestOf for all live records by XOR.
	digest uint64
	// cleaned is the place before which the cleaner has moved everything that is needed out of that
	// place's segment; 0 between two segments.
	cleaned place
	// length is that of the commit with its padding, and fileLength the durable length of its file.
	length, fileLength uint32
	// blankSectors is the number of the commit's sectors that have only zeros.
	blankSectors uint32
	// aboutOffset locates the latest about entry, which is in the same segment.
	aboutOffset uint32
	// isSeal reports that the log continues in the segment with the next number.
	isSeal bool
	// mayLackKills reports that the cleaner has passed damage, and has not finished its repair. A
	// start then compares names, although it sees no damage.
	mayLackKills bool
}

// The bits of the last byte of a header.
const sealBit, mayLackKillsBit = 1, 2

func digestOf(record place) uint64 { return mix(uint64(record)) }

// end returns the offset after the commit.
func (h *header) end() int64 { return h.at.offset() + int64(h.length) }

// put writes the entry to the beginning of its commit.
func (h *header) put(commit []byte) {
	body := make([]byte, 0, headerBodyBytes)
	for _, n := range [...]uint64{h.id, h.batches, h.digest, uint64(h.cleaned)} {
		body = binary.BigEndian.AppendUint64(body, n)
	}
	for _, n := range [...]uint32{h.length, h.fileLength, h.blankSectors, h.aboutOffset} {
		body = binary.BigEndian.AppendUint32(body, n)
	}
	flags := byte(0)
	if h.isSeal {
		flags |= sealBit
	}
	if h.mayLackKills {
		flags |= mayLackKillsBit
	}
	head, _ := appendEntry(commit[:0], &Record{Name: Name{Kind: kindHeader}, Body: append(body, flags)})
	stamp(head, h.id, h.at)
}

// parseHeader parses the header with which a sector begins, if there is one.
func parseHeader(sector []byte, id uint64, at place) (h header, ok bool) {
	e, ok := parseEntry(sector, id, at)
	if !ok || e.kind != kindHeader || e.bodyBytes != headerBodyBytes {
		return h, false
	}
	b := e.body()
	for _, n := range [...]*uint64{&h.id, &h.batches, &h.digest, (*uint64)(&h.cleaned)} {
		*n, b = binary.BigEndian.Uint64(b), b[8:]
	}
	for _, n := range [...]*uint32{&h.length, &h.fileLength, &h.blankSectors, &h.aboutOffset} {
		*n, b = binary.BigEndian.Uint32(b), b[4:]
	}
	h.at, h.isSeal, h.mayLackKills = at, b[0]&sealBit != 0, b[0]&mayLackKillsBit != 0
	return h, h.length > 0 && h.length%sectorSize == 0 && h.end() <= int64(h.fileLength)
}

// parseAnyHeader is parseHeader for the header of any log.
func parseAnyHeader(sector []byte, at place) (header, bool) {
	const idAt = headerBytes - headerBodyBytes
	return parseHeader(sector, binary.BigEndian.Uint64(sector[idAt:]), at)
}

func isBlank(sector []byte) bool {
	return sector[0] == 0 && [sectorSize]byte(sector) == [sectorSize]byte{}
}

// countBlank returns the number of blank sectors in a commit.
func countBlank(commit []byte) (n uint32) {
	for at := sectorSize; at < len(commit); at += sectorSize { // the first has the header
		if isBlank(commit[at:]) {
			n++
		}
	}
	return n
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }
