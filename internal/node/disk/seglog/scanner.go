package seglog

import (
	"bytes"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// scanner reads the entries of a segment in order, and passes over damage.
type scanner struct {
	segment *segment
	id      uint64
	// at is the offset of the next entry, and end the offset at which the scan ends.
	at, end int64
	// window has the bytes from windowAt on. It is read in chunks of at least chunkBytes.
	window               []byte
	windowAt, chunkBytes int64
	// isLost reports that the last byte before at is damaged.
	isLost bool
	// damage describes the first bytes that belong to no intact entry; nil if there are none.
	damage error
	// err is the error of the read that has ended the scan.
	err error
}

func (l *Log) newScanner(chunkBytes int64) *scanner {
	return &scanner{id: l.options.ID, chunkBytes: chunkBytes}
}

// reset begins a scan of a range of a segment. It keeps the memory of the window.
func (r *scanner) reset(g *segment, at, end int64) *scanner {
	*r = scanner{segment: g, id: r.id, at: at, end: end, window: r.window[:0], chunkBytes: r.chunkBytes}
	return r
}

// view returns a range within the scan, or nil if it cannot be read. The bytes are valid until the
// next call.
func (r *scanner) view(at, length int64) []byte {
	if at < r.windowAt || at+length > r.windowAt+int64(len(r.window)) {
		n := min(max(length, r.chunkBytes), r.end-at)
		if n > int64(cap(r.window)) {
			r.window = make([]byte, n)
		}
		r.window, r.windowAt = r.window[:n], at
		r.segment.file.Prefetch(at+n, min(r.chunkBytes, r.end-at-n))
		r.err = r.segment.read(r.window, at)
		if r.err != nil {
			r.window = r.window[:0]
			return nil
		}
	}
	return r.window[at-r.windowAt:][:length]
}

// entryAt returns the entry at an offset within the scan, if one with an intact head begins there.
func (r *scanner) entryAt(offset int64) (entry, bool) {
	at := placeOf(r.segment.number, offset)
	y, ok := parseLayout(r.view(offset, min(maxPrefixBytes, r.end-offset)), r.id, at)
	if !ok || y.size() > r.end-offset {
		return entry{}, false
	}
	return parseEntry(r.view(offset, y.size()), r.id, at)
}

// next returns the next entry, which is valid until the next call. It returns false at the end, and
// after an error.
func (r *scanner) next() (entry, bool) {
	for r.at < r.end && r.err == nil {
		if e, ok := r.entryAt(r.at); ok {
			r.at, r.isLost = r.at+e.size(), false
			return e, true
		}
		if r.err == nil {
			r.skip()
		}
	}
	return entry{}, false
}

// skip passes over the padding of a commit, or else over a damaged byte. What looks like padding
// after damage may include the beginning of an entry.
func (r *scanner) skip() {
	rest := r.view(r.at, min(roundUp(r.at, sectorSize), r.end)-r.at)
	if !r.isLost && len(rest) > 0 && rest[0] == padding && bytes.Count(rest, rest[:1]) == len(rest) {
		r.at += int64(len(rest))
		return
	}
	if r.damage == nil {
		r.damage = r.segment.damaged("checksum mismatch at offset %d", r.at)
	}
	step := int64(1)
	if r.at%sectorSize == 0 && r.end-r.at >= sectorSize {
		if sector := r.view(r.at, sectorSize); sector != nil && (isBlank(sector) || vfs.IsFiller(sector)) {
			step = sectorSize
		}
	}
	r.at, r.isLost = r.at+step, true
}

// checkSeal notes it as damage if the scanned segment does not end with a seal.
func (r *scanner) checkSeal() {
	if r.damage != nil || r.err != nil {
		return
	}
	h, _, err := r.segment.log.lastHeader(r.segment, r.end)
	r.err = err
	if err == nil && (!h.isSeal || h.end() != r.end) {
		r.damage = r.segment.damaged("it ends without a seal at offset %d", r.end)
	}
}

// lastSector returns the offset of the last sector before an offset for which match is true, or -1.
func (g *segment) lastSector(before int64, match func(at int64, sector []byte) bool) (int64, error) {
	const maxChunk = 1 << 20
	var b []byte
	for chunk := int64(blockSize); before > 0; chunk = min(4*chunk, maxChunk) {
		n := min(chunk, before)
		if n > int64(len(b)) {
			b = make([]byte, n)
		}
		before -= n
		if err := g.read(b[:n], before); err != nil {
			return -1, err
		}
		for at := n - sectorSize; at >= 0; at -= sectorSize {
			if match(before+at, b[at:][:sectorSize]) {
				return before + at, nil
			}
		}
	}
	return -1, nil
}
