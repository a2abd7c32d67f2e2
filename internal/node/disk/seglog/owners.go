package seglog

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// The log keeps the name and the range of each live record with pieces in memory. So it knows the
// record of a damaged piece, and the pieces of a lost record.

// owner is a record with pieces.
type owner struct {
	name   Name
	pieces pieceRange
}

// ownerOf returns nil for a record without pieces.
func ownerOf(name Name, p pieceRange) *owner {
	if p.count == 0 {
		return nil
	}
	return &owner{name, p}
}

func (o *owner) has(id pieceID) bool {
	return id.origin == o.pieces.first.origin && id.ordinal-o.pieces.first.ordinal < o.pieces.count
}

// addOwner records the live record at a place, unless o is nil. It is called with mu held.
func (l *Log) addOwner(at place, o *owner) {
	if o != nil {
		l.owners[at] = o
		l.longValues[o.pieces.count]++
	}
}

// removeOwner is the reverse of addOwner.
func (l *Log) removeOwner(at place) {
	o := l.owners[at]
	if o == nil {
		return
	}
	delete(l.owners, at)
	l.longValues[o.pieces.count]--
	if l.longValues[o.pieces.count] == 0 {
		delete(l.longValues, o.pieces.count)
	}
}

// piecesOf returns the pieces of the live record at a place to the writer. It omits those that are
// lost, or that it cannot identify because they are unreadable.
func (l *Log) piecesOf(r *reader, at place) (all []indexed, err error) {
	o := l.owners[at]
	if o == nil {
		return nil, nil
	}
	choose := l.choose
	if l.damage.lacksPieces { // the only piece with a hash may be that of another value
		choose = l.findByName
	}
	var candidates []location
	for i := range o.pieces.count {
		name := o.pieces.id(i).name()
		piece := indexed{hash: l.hashOf(name)}
		candidates = l.index.appendAll(candidates[:0], piece.hash)
		piece.location, err = choose(r, name, candidates)
		switch {
		case err == nil:
			all = append(all, piece)
		case err != errNoPiece && !errors.Is(err, fault.ErrDamaged):
			return nil, err
		}
	}
	return all, nil
}

// longestValue returns about the length of the longest live value with pieces, or 0.
func (l *Log) longestValue() int64 {
	most := uint32(0)
	for pieces := range l.longValues {
		most = max(most, pieces)
	}
	return int64(most) * int64(l.pieceBytes())
}
