package bucket

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Scan yields the entries of a bucket in the order of a Listing. An entry that exists throughout
// the scan is yielded exactly once; one that is created or erased meanwhile, at most once. An error
// ends the sequence. If values are needed and lost, a *DamagedError follows the other entries.
func Scan(ctx context.Context, b *Bucket, some *Selection) iter.Seq2[watch.Event, error] {
	return iterate(ctx, some, math.MaxInt, func() *Listing { return List(b, paxos.Place{}) })
}

// iterate yields up to limit selected entries of a new listing. Lost ones count toward the limit.
func iterate(ctx context.Context, some *Selection, limit int, list func() *Listing) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		l := list()
		l.Select(some)
		var damaged *DamagedError
		for left := limit; left > 0 && !l.Done(); {
			l.step = min(l.step, left)
			entries, err := l.Next(ctx)
			if err != nil {
				yield(watch.Event{}, err)
				return
			}
			for _, c := range entries {
				if c.Kind == watch.Damaged {
					damaged = damaged.With(c.Key, c.Entry)
				} else if !yield(c, nil) {
					return
				}
			}
			left -= len(entries)
		}
		if damaged != nil {
			yield(watch.Event{}, damaged)
		}
	}
}

// Unused reports whether a bucket has no keys.
func Unused(ctx context.Context, b *Bucket) (bool, error) {
	for _, err := range Scan(ctx, b, allKeys.WithoutValues()) {
		return false, err
	}
	return true, nil
}

// pageBytes is the size at which a page ends. Its last entry may exceed it.
const pageBytes = 1 << 20

// Page returns up to limit entries after a cursor, in the order of Scan, and the cursor of the next
// page, which is nil after the last page. An empty cursor is the beginning. A short or empty page
// need not be the last: if ctx is done after some progress, Page returns what it has instead of an
// error.
//
// A page with values ends before a lost entry. The page that begins with that entry is a
// *DamagedError, and next is then the cursor after its key.
func Page(ctx context.Context, b *Bucket, some *Selection, after []byte, limit int) (entries []watch.Event, next []byte, err error) {
	from, ok := b.Place(after)
	if !ok {
		return nil, nil, errInvalidCursor
	}
	return List(b, from).page(ctx, some, cmp.Or(limit, MaxPageSize))
}

// page implements Page for a new listing.
func (l *Listing) page(ctx context.Context, some *Selection, limit int) (entries []watch.Event, next []byte, err error) {
	b, from, bytes := l.bucket, l.At(), 0
	l.step = 1 // values that are read and do not fit are read again for the next page
	l.Select(some)
	for !l.Done() && len(entries) < limit && bytes < pageBytes {
		l.step = min(l.step, limit-len(entries))
		found, err := l.Next(ctx)
		if err != nil && l.At() == from {
			return nil, nil, err
		} else if err != nil {
			break
		}
		for i, c := range found {
			if c.Kind == watch.Damaged {
				return l.endAtLost(entries, c)
			}
			entries = append(entries, c)
			// One step may find more large values than fit into a message.
			bytes += len(c.Key) + c.Entry.Weight()
			if some.omitsValues() {
				bytes -= len(c.Entry.Value)
			}
			if bytes >= pageBytes && i+1 < len(found) {
				return entries, b.Cursor(l.placeOf(c.Key)), nil
			}
		}
	}
	if l.Done() {
		return entries, nil, nil
	}
	return entries, b.Cursor(l.At()), nil
}

// endAtLost returns the results of a page that has found a lost entry after some others.
func (l *Listing) endAtLost(entries []watch.Event, lost watch.Event) (_ []watch.Event, next []byte, _ error) {
	if len(entries) == 0 {
		return nil, l.bucket.Cursor(l.placeOf(lost.Key)), errDamaged(lost.Key, lost.Entry)
	}
	return entries, l.bucket.Cursor(l.placeOf(entries[len(entries)-1].Key)), nil
}

// MaxPageSize is the maximum, and default, number of keys on a page.
const MaxPageSize = 4000

// ErrBadRequest is wrapped by every error about the form of a request.
var ErrBadRequest = errors.New("bad request")

var errInvalidCursor = fmt.Errorf("%w: invalid cursor; pass the cursor that the previous page returned", ErrBadRequest)

// slotBytes is the size of the slot in a cursor.
const slotBytes = 2

// Cursor encodes a position in a listing for callers: the slot, followed by the canonical encoding
// of the key.
func (b *Bucket) Cursor(p paxos.Place) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(p.Slot)), strings.TrimPrefix(string(p.Key), b.prefix)...)
}

// Place is the inverse of Cursor. An empty cursor is the beginning. ok is false if the cursor is
// malformed.
func (b *Bucket) Place(cursor []byte) (p paxos.Place, ok bool) {
	if len(cursor) == 0 {
		return p, true
	}
	if len(cursor) < slotBytes {
		return p, false
	}
	p.Slot = int(binary.BigEndian.Uint16(cursor))
	if len(cursor) > slotBytes {
		p.Key = paxos.Key(b.prefix + string(cursor[slotBytes:]))
	}
	return p, p.Slot < paxos.Slots && (p.Key == "" || paxos.SlotOf(p.Key) == p.Slot)
}
