package bucket

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// keyOrderSlot is the Slot of every position of a listing in key order, so the key alone is the
// position.
const keyOrderSlot = math.MaxUint16

const (
	// firstRangeKeys is how many keys a listing without a limit requests first. Later requests grow
	// to maxRangeKeys.
	firstRangeKeys, maxRangeKeys = 64, 4096
	// firstPassBytes is the size of the keys that a listing keeps from its first pass over the
	// inventories. That of later passes grows to maxPassBytes. Up to twice as much is in memory.
	firstPassBytes, maxPassBytes = 512 << 10, 16 << 20
	// passSteps is the number of inventory requests after which a pass checks for complete indexes.
	passSteps = 4
)

// Range is like Scan in paxos.KeyOrder. It starts after a key, unless that is empty, and yields up
// to limit entries, unless that is 0.
func Range(ctx context.Context, b *Bucket, some *Selection, after paxos.Key, limit int) iter.Seq2[watch.Event, error] {
	return iterate(ctx, some, cmp.Or(limit, math.MaxInt), func() *Listing { return inKeyOrder(b, after, limit) })
}

// Between is Range for the keys after one key and before another. Later keys cost nothing.
func Between(ctx context.Context, b *Bucket, some *Selection, after, before paxos.Key) iter.Seq2[watch.Event, error] {
	return iterate(ctx, some, math.MaxInt, func() *Listing {
		l := inKeyOrder(b, after, firstStep)
		l.before = before
		return l
	})
}

// RangePage is Page in the order of Range. The first page, whose cursor is empty, starts after the
// given key.
func RangePage(ctx context.Context, b *Bucket, some *Selection, after paxos.Key, cursor []byte, limit int) (entries []watch.Event, next []byte, err error) {
	if len(cursor) > 0 {
		if len(cursor) <= slotBytes || binary.BigEndian.Uint16(cursor) != keyOrderSlot {
			return nil, nil, fmt.Errorf("%w: invalid cursor; pass the cursor that the previous sorted page returned", ErrBadRequest)
		}
		after = b.Prefix() + paxos.Key(cursor[slotBytes:])
	}
	limit = cmp.Or(limit, MaxPageSize)
	return inKeyOrder(b, after, limit).page(ctx, some, limit)
}

// inKeyOrder starts a listing after a key. expected is the number of entries that the caller needs,
// or 0 if that is unknown.
func inKeyOrder(b *Bucket, after paxos.Key, expected int) *Listing {
	l := List(b, paxos.Place{Slot: keyOrderSlot, Key: after})
	r := &rangeReader{listing: l, limit: min(cmp.Or(expected, firstRangeKeys), maxRangeKeys), passBytes: firstPassBytes}
	l.find, l.inKeyOrder = r.find, true
	return l
}

// rangeReader finds the next keys of a listing in key order.
type rangeReader struct {
	listing *Listing
	// limit is the number of keys that the next request asks for, and passBytes the budget of the
	// next pass.
	limit, passBytes int
}

// find reads the indexes of a quorum. While those are incomplete, or members lack paxos.CapPrefix,
// it passes over the inventories instead, and keeps the first keys. The first request, every short
// one and every one without values is a survey, which also reads the keys.
func (r *rangeReader) find(ctx context.Context) error {
	l := r.listing
	if (!l.triedSurvey || r.limit <= maxStep || l.some.omitsValues()) && r.survey(ctx) {
		return nil
	}
	pass := List(l.bucket, paxos.Place{})
	pass.Select(l.some)
	first := firstKeys{order: paxos.KeyOrder(l.bucket.Prefix()), after: l.at.Key, maxBytes: r.passBytes}
	for !pass.Done() {
		if replies := r.readIndexes(ctx); replies != nil {
			r.limit = min(4*r.limit, maxRangeKeys)
			keys, more := paxos.UniteRanges(l.bucket.Prefix(), replies)
			r.found(keys, nil, more)
			return nil
		}
		for i := 0; i < passSteps && !pass.Done(); i++ {
			if err := pass.findPlaces(ctx); err != nil {
				return err
			}
			first.add(pass.keys)
			pass.at = pass.until
		}
	}
	r.passBytes = min(8*r.passBytes, maxPassBytes)
	first.trim()
	r.found(first.keys, nil, first.until != "")
	return nil
}

// survey tries to find and read the next keys in one round trip, and reports whether it has.
func (r *rangeReader) survey(ctx context.Context) bool {
	limit := min(r.limit, maxStep)
	if r.listing.some.omitsValues() {
		limit = min(r.limit, maxStepWithoutValues)
	}
	f := r.listing.surveyRange(ctx, limit)
	if f != nil {
		r.limit = min(4*limit, maxRangeKeys)
		r.found(f.Keys, f.Results, f.More)
	}
	return f != nil
}

// found passes sorted keys to the listing, with their results if a survey has found them. more
// reports that others may follow the last one.
func (r *rangeReader) found(keys []paxos.Key, results []paxos.Result, more bool) {
	l := r.listing
	if l.before != "" {
		n, _ := slices.BinarySearchFunc(keys, l.before, paxos.KeyOrder(l.bucket.Prefix()))
		keys, more = keys[:n], more && n == len(keys)
	}
	l.until = EndOfListing
	if more {
		l.until = l.placeOf(keys[len(keys)-1])
	}
	l.keys, l.results = keys[:0], results[:0]
	for i, key := range keys {
		if !l.wants(key) {
			continue
		}
		l.keys = append(l.keys, key)
		if results != nil {
			l.results = append(l.results, results[i])
		}
	}
}

// readIndexes makes one attempt to read the next keys from the indexes of a quorum, and returns nil
// if that fails.
func (r *rangeReader) readIndexes(ctx context.Context) (replies []paxos.Range) {
	l := r.listing
	s := l.bucket.Store()
	cfg, up := s.Reached()
	up, _ = s.Driver.ByPrefixSupport(up)
	if cfg == nil || len(up) < cfg.Quorum() {
		return nil
	}
	request := l.rangeRequest(r.limit)
	send := func(query *driver.MemberQuery, member paxos.NodeID) { query.RequestRange(member, request) }
	for _, body := range askQuorum(ctx, s, cfg, up, quorumQuery{send: send}) {
		reply, _ := body.(paxos.Range)
		if !reply.Indexed {
			return nil
		}
		replies = append(replies, reply)
	}
	return replies
}

// firstKeys keeps the first keys that follow after in an order: as many as fit into maxBytes, and
// at least one.
type firstKeys struct {
	order    func(a, b paxos.Key) int
	after    paxos.Key
	maxBytes int

	keys  []paxos.Key
	bytes int
	// until is the last key that is kept if later ones were dropped, and empty otherwise.
	until paxos.Key
}

func (f *firstKeys) add(keys []paxos.Key) {
	for _, key := range keys {
		if (f.after == "" || f.order(f.after, key) < 0) && (f.until == "" || f.order(key, f.until) < 0) {
			f.keys, f.bytes = append(f.keys, key), f.bytes+keyWeight(key)
		}
	}
	if f.bytes > 2*f.maxBytes {
		f.trim()
	}
}

// trim sorts the keys, and drops those beyond the budget.
func (f *firstKeys) trim() {
	slices.SortFunc(f.keys, f.order)
	f.bytes = 0
	for i, key := range f.keys {
		if i > 0 && f.bytes+keyWeight(key) > f.maxBytes {
			f.keys, f.until = slices.Delete(f.keys, i, len(f.keys)), f.keys[i-1]
			return
		}
		f.bytes += keyWeight(key)
	}
}

func keyWeight(key paxos.Key) int { return paxos.MinWeight + len(key) }
