package bucket

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Scan yields the keys of a bucket with their values, in the order of their places. Every entry
// that is there the whole time comes once; one that comes or goes meanwhile may come, once. An
// error comes last. wanted says which keys to read, by their encoded terms; nil for all.
func Scan(ctx context.Context, b *Bucket, wanted func(key string) bool) iter.Seq2[watch.Event, error] {
	return iterate(ctx, wanted, func() *Listing { return List(b, paxos.Place{}) })
}

func iterate(ctx context.Context, wanted func(key string) bool, list func() *Listing) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		l := list()
		for l.wanted = wanted; !l.Done(); {
			entries, err := l.Next(ctx)
			if err != nil {
				yield(watch.Event{}, err)
				return
			}
			for _, c := range entries {
				if !yield(c, nil) {
					return
				}
			}
		}
	}
}

// Unused says whether a bucket has no keys.
func Unused(ctx context.Context, b *Bucket) (bool, error) {
	for _, err := range Scan(ctx, b, nil) {
		return false, err
	}
	return true, nil
}

// pageBytes is the size at which a page ends. Its last entry may exceed it.
const pageBytes = 1 << 20

// Page returns up to most entries behind a cursor, in the order of a Scan, and the cursor of the
// next page: nil after the last. An empty cursor is the beginning. A page may be short, or empty,
// and others follow: it ends with ctx if that lets it come further than its beginning. wanted is that
// of Scan.
func Page(ctx context.Context, b *Bucket, wanted func(key string) bool, after []byte, limit int) (entries []watch.Event, next []byte, err error) {
	from, ok := b.Place(after)
	if !ok {
		return nil, nil, fmt.Errorf("%w: this cursor is of no page of keys", ErrBadRequest)
	}
	l, bytes := List(b, from), 0
	l.wanted, l.step = wanted, 1 // entries that are read and do not fit are read again for the next page
	limit = cmp.Or(limit, MaxPageSize)
	for !l.Done() && len(entries) < limit && bytes < pageBytes {
		l.step = min(l.step, limit-len(entries))
		some, err := l.Next(ctx)
		if err != nil && l.At() == from {
			return nil, nil, err
		} else if err != nil {
			break
		}
		for i, c := range some {
			entries = append(entries, c)
			// One step may find more large values than fit into a message.
			if bytes += len(c.Key) + c.Entry.Weight(); bytes >= pageBytes && i+1 < len(some) {
				return entries, b.Cursor(placeOf(c.Key)), nil
			}
		}
	}
	if l.Done() {
		return entries, nil, nil
	}
	return entries, b.Cursor(l.At()), nil
}

// MaxPageSize is the maximum, and default, number of keys on a page.
const MaxPageSize = 4000

// ErrBadRequest is wrapped by every error about the form of a request.
var ErrBadRequest = errors.New("bad request")

// A place in a listing of a bucket goes to callers as bytes: the slot, and the canonical form of
// the key. Nothing is the beginning.

// Cursor is a place as bytes.
func (b *Bucket) Cursor(p paxos.Place) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(p.Slot)), strings.TrimPrefix(string(p.Key), b.prefix)...)
}

// Place is the reverse of Cursor. ok is false if no listing gave these bytes.
func (b *Bucket) Place(cursor []byte) (p paxos.Place, ok bool) {
	if len(cursor) == 0 {
		return p, true
	}
	if len(cursor) < 2 {
		return p, false
	}
	p.Slot = int(binary.BigEndian.Uint16(cursor))
	if len(cursor) > 2 {
		p.Key = paxos.Key(b.prefix + string(cursor[2:]))
	}
	return p, p.Slot < paxos.Slots && (p.Key == "" || paxos.SlotOf(p.Key) == p.Slot)
}
