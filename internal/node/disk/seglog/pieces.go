package seglog

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
)

// A long value is stored in pieces, which are entries of their own. So it needs no consecutive
// space: its pieces fill the ends of any files, and the cleaner moves them one by one.
//
// A piece is live if a live record refers to it. It therefore needs no kill, and may be committed
// before its batch: after a crash in between, it is garbage.

const (
	// maxPieceBytes is the length of a piece, and that of the longest value without pieces.
	maxPieceBytes = 64 << 10
	// pieceIDBytes is the length of an encoded pieceID.
	pieceIDBytes = placeBytes + 4
	// pieceRangeBytes is the length of an encoded pieceRange, whose count is stored separately.
	pieceRangeBytes = pieceIDBytes + 4 + checksumBytes
)

// pieceID is the key of a piece.
type pieceID struct {
	// origin is where the log ended when the batch began. The log is longer once it has a piece of
	// that batch, so no other batch with pieces has that origin.
	origin place
	// ordinal counts the pieces of the batch.
	ordinal uint32
}

func (id pieceID) append(b []byte) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, uint64(id.origin)), id.ordinal)
}

func parsePieceID(b []byte) pieceID {
	return pieceID{place(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint32(b[placeBytes:])}
}

func (id pieceID) name() Name { return Name{kindPiece, string(id.append(nil))} }

// pieceRange refers to the pieces of a value. It is zero if there are none.
type pieceRange struct {
	first pieceID
	count uint32
	// valueBytes and checksum are those of the whole value, and identify it if a piece is lost.
	valueBytes, checksum uint32
}

func (p pieceRange) append(b []byte) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(p.first.append(b), p.valueBytes), p.checksum)
}

func parsePieceRange(b []byte, count uint32) pieceRange {
	whole := b[pieceIDBytes:]
	return pieceRange{parsePieceID(b), count, binary.BigEndian.Uint32(whole), binary.BigEndian.Uint32(whole[4:])}
}

func (p pieceRange) id(i uint32) pieceID { return pieceID{p.first.origin, p.first.ordinal + i} }

// pieceBytes returns the length of new pieces. Tests have less with their short segments.
func (l *Log) pieceBytes() int {
	const minPiecesPerSegment = 4
	if fixed := l.options.SegmentBytes; fixed != 0 {
		return min(int(roundUp(fixed, blockSize))/minPiecesPerSegment, maxPieceBytes)
	}
	return maxPieceBytes
}

// splitValues replaces the long values of some changes by references, and returns their pieces.
func (l *Log) splitValues(changes []Change) (pieces []Record) {
	origin, length := placeOf(l.tail().number, l.tail().end), l.pieceBytes()
	var buffer []byte
	for i := range changes {
		r := &changes[i].Record
		if changes[i].IsDeletion || len(r.Value) <= length {
			continue
		}
		r.pieces = pieceRange{first: pieceID{origin, uint32(len(pieces))}, valueBytes: uint32(len(r.Value))}
		for ; r.Value != ""; r.pieces.count++ {
			n := min(length, len(r.Value))
			buffer = append(buffer[:0], r.Value[:n]...)
			r.pieces.checksum = crc32.Update(r.pieces.checksum, castagnoli, buffer)
			pieces = append(pieces, Record{Name: r.pieces.id(r.pieces.count).name(), Value: r.Value[:n]})
			r.Value = r.Value[n:]
		}
	}
	return pieces
}

// commitPieces commits as many pieces as fit into the tail. It returns their number and size.
func (l *Log) commitPieces(pieces []Record) (count int, size int64, err error) {
	c := newCommit(l)
	defer c.release()
	for count < len(pieces) && l.roomFor(size+pieces[count].Size(), nil) <= l.tailRoom() {
		c.addRecord(&pieces[count], l.hashOf(pieces[count].Name))
		count, size = count+1, size+pieces[count].Size()
	}
	return count, size, l.write(c)
}

// errNoPiece means that the indexes lack a piece. That is no damage if its record has left them.
var errNoPiece = errors.New("a piece of the value is missing")

// locatePieces returns the pieces of a record to a reader. It reads only those whose hash is
// ambiguous.
func (l *Log) locatePieces(r *reader, p pieceRange) (all []indexed, err error) {
	var candidates []location
	for i := range p.count {
		name := p.id(i).name()
		piece := indexed{hash: l.hashOf(name)}
		candidates, _ = l.appendLocations(candidates[:0], piece.hash, true)
		piece.location, err = l.choose(r, name, candidates)
		if err != nil {
			return nil, err
		}
		all = append(all, piece)
	}
	return all, nil
}

// choose returns the one of the locations with the hash of a piece that has its name.
func (l *Log) choose(r *reader, name Name, candidates []location) (location, error) {
	if len(candidates) == 1 {
		return candidates[0], nil
	}
	return l.findByName(r, name, candidates)
}

// findByName reads the entries at some locations, and returns the first location with a name.
func (l *Log) findByName(r *reader, name Name, candidates []location) (location, error) {
	var failure error
	for _, at := range candidates {
		hasName, err := l.useEntry(r, name, at, func(*segment, *entry) error { return nil })
		if hasName {
			return at, nil
		}
		failure = cmp.Or(failure, err)
	}
	return location{}, cmp.Or(failure, errNoPiece)
}

// joinPieces returns the value of a record with pieces, which is in a segment.
func (l *Log) joinPieces(g *segment, record *entry) (string, error) {
	value, err := l.readPieces(g, record)
	if err != errNoPiece {
		return value, err
	}
	self := l.indexedOf(record)
	if all, _ := l.appendLocations(nil, self.hash, true); !slices.Contains(all, self.location) {
		return "", errMoved
	}
	return "", g.damaged("the value of %.100q at offset %d lacks a piece", record.key(), record.at.offset())
}

func (l *Log) readPieces(in *segment, record *entry) (string, error) {
	r, p := readers.Get().(*reader), record.pieces()
	defer readers.Put(r)
	all, err := l.locatePieces(r, p)
	if err != nil {
		return "", err
	}
	var value strings.Builder
	var checksum uint32
	value.Grow(l.prefetch(all))
	for i, piece := range all {
		hasName, err := l.useEntry(r, p.id(uint32(i)).name(), piece.location, func(g *segment, e *entry) error {
			if !e.hasIntactValue() {
				return damagedValue(g, string(record.key()), e.at)
			}
			value.Write(e.value())
			checksum = crc32.Update(checksum, castagnoli, e.value())
			return nil
		})
		if !hasName {
			return "", cmp.Or(err, errNoPiece)
		}
	}
	if value.Len() != int(p.valueBytes) || checksum != p.checksum {
		return "", damagedValue(in, string(record.key()), record.at)
	}
	return value.String(), nil
}

// prefetch starts to read some pieces, so that they cost the latency of the device only once. It
// returns their size.
func (l *Log) prefetch(pieces []indexed) (size int) {
	for _, piece := range pieces {
		if g := l.lookUp(piece.segment); g != nil {
			g.file.Prefetch(int64(piece.offset), int64(piece.size))
		}
		size += int(piece.size)
	}
	return size
}
