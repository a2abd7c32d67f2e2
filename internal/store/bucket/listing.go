package bucket

import (
	"context"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Listing iterates over the keys of a bucket, ordered by position (paxos.Place): by hash slot, then
// by key. The position is its only essential state, so a listing can be resumed later, on another
// node, or after a reconfiguration.
//
// It takes the union of the inventories of a quorum, which includes every key chosen earlier, and
// then reads their entries in steps: see reading.go. One survey finds and reads all keys of a
// prefix that has few.
type Listing struct {
	inventoryReader
	// find sets keys to the next keys, and until to the position up to which they are complete.
	find func(context.Context) error
	// at is the position of the last key that was read. keys are the unread keys between at and
	// until.
	at, until paxos.Place
	keys      []paxos.Key
	// results is empty, or has the results for keys of the survey that has found them.
	results []paxos.Result
	// triedSurvey is set once the listing has tried to find keys by a survey.
	triedSurvey bool
	// step is how many keys are read at a time.
	step int
	// settled is set once the indeterminate changes that preceded the listing have their final
	// outcome.
	settled bool
	// inKeyOrder is set if the positions are ordered by paxos.KeyOrder instead.
	inKeyOrder bool
	// before, unless it is empty, is the key at which such a listing ends.
	before paxos.Key
}

// EndOfListing is the position after all keys.
var EndOfListing = paxos.Place{Slot: paxos.Slots}

const (
	// firstStep and maxStep are the first and the maximum number of keys per step. A listing
	// without values always takes up to maxStepWithoutValues.
	firstStep, maxStep, maxStepWithoutValues = 16, 128, 1024
	// targetBytes is the intended size of the entries of a step. They then fit into one survey,
	// even if they are somewhat longer than those of the previous step.
	targetBytes = paxos.MaxSurveyBytes * 3 / 4
)

// List starts a listing after the given position.
func List(b *Bucket, after paxos.Place) *Listing {
	l := &Listing{inventoryReader: inventoryReader{bucket: b, logs: make(map[paxos.NodeID]uint64)}, at: after, until: after, step: firstStep}
	l.find = func(ctx context.Context) error {
		if l.surveyPrefix(ctx, paxos.Place.Compare) {
			return nil
		}
		return l.findPlaces(ctx)
	}
	return l
}

// Select limits the listing to some keys. The entries of the others are not read.
func (l *Listing) Select(some *Selection) {
	l.some = some
	if some.omitsValues() {
		l.step = maxStepWithoutValues
	}
}

// At returns the position that the listing has reached.
func (l *Listing) At() paxos.Place { return l.at }

// Done reports whether all keys were listed.
func (l *Listing) Done() bool { return l.at == EndOfListing }

// Next returns the next batch of entries, which may be empty before the listing is done. It waits
// for a quorum until ctx is done. It can be called again after an error. A listing with values has
// a Damaged event for each lost entry.
func (l *Listing) Next(ctx context.Context) ([]watch.Event, error) {
	if err := l.awaitSettled(ctx); err != nil {
		return nil, err
	}
	if len(l.keys) == 0 && !l.Done() {
		if err := l.find(ctx); err != nil {
			return nil, err
		}
	}
	some := l.keys[:min(l.step, len(l.keys))]
	r := reading{keys: some, results: l.results[:min(len(some), len(l.results))]}
	if l.some.omitsValues() {
		r.withoutValues, r.keptBytes = true, l.some.keptBytes
	}
	entries, err := r.entries(ctx, l.bucket)
	if err != nil {
		return nil, err
	}
	clear(r.results) // so that l.results does not retain the values
	read := len(r.keys)
	l.keys, l.results = l.keys[read:], l.results[min(read, len(l.results)):]
	l.at = l.until
	if len(l.keys) > 0 {
		l.at = l.placeOf(some[read-1])
	}
	l.step = nextStep(l.step, entries)
	if r.withoutValues {
		l.step = maxStepWithoutValues
	}
	return entries, nil
}

// awaitSettled reads the keys on which an indeterminate change of this node may still take effect,
// which waits for their outcomes. The inventories of a quorum could otherwise omit a key that a put
// creates afterwards.
func (l *Listing) awaitSettled(ctx context.Context) error {
	if l.settled {
		return nil
	}
	var keys []paxos.Key
	l.bucket.store.Driver.View(func(v machine.View) { keys = v.Unsettled(l.bucket.Prefix()) })
	for some := range slices.Chunk(keys, maxStep) {
		r := reading{keys: some, withoutValues: true}
		if _, err := r.entries(ctx, l.bucket); err != nil {
			return err
		}
	}
	l.settled = true
	return nil
}

// nextStep adapts the number of keys per step to the size of the entries that the last step found.
func nextStep(step int, found []watch.Event) int {
	bytes := 0
	for _, c := range found {
		bytes += len(c.Key) + c.Entry.Weight()
	}
	next := min(2*step, maxStep)
	if bytes > 0 {
		next = min(next, max(targetBytes/(bytes/len(found)), 1))
	}
	return next
}

// surveyPrefix tries to find and read all keys of a new listing by prefix in one round trip, and
// reports whether it has. It sorts the keys by their positions in an order.
func (l *Listing) surveyPrefix(ctx context.Context, order func(a, b paxos.Place) int) bool {
	if l.triedSurvey || l.some.paths() == nil || l.at != (paxos.Place{}) {
		return false
	}
	f := l.surveyRange(ctx, maxStep)
	if f == nil || f.More {
		return false
	}
	type found struct {
		place  paxos.Place
		result *paxos.Result
	}
	all := make([]found, 0, firstStep) // on the stack, unless the keys are more
	for i, key := range f.Keys {
		if l.wants(key) {
			all = append(all, found{placeOf(key), &f.Results[i]})
		}
	}
	slices.SortFunc(all, func(a, b found) int { return order(a.place, b.place) })
	l.keys, l.results, l.until = f.Keys[:len(all)], make([]paxos.Result, len(all)), EndOfListing
	for i, x := range all {
		l.keys[i], l.results[i] = x.place.Key, *x.result
	}
	return true
}

// surveyRange surveys up to limit keys that follow the listing's position in key order.
func (l *Listing) surveyRange(ctx context.Context, limit int) *paxos.Findings {
	l.triedSurvey = true
	return l.bucket.runSurvey(ctx, paxos.Request{Survey: &paxos.Survey{Range: l.rangeRequest(limit)}, WithoutValue: l.some.omitsValues()})
}

// rangeRequest returns the request for up to limit keys that follow the listing's position in key
// order.
func (l *Listing) rangeRequest(limit int) paxos.RangeRequest {
	request := paxos.RangeRequest{Prefix: l.bucket.Prefix(), After: l.at.Key, Limit: limit}
	if paths := l.some.paths(); paths != nil {
		request.Path = paths[0]
	}
	return request
}

// findPlaces merges the next inventories of a quorum, up to the position at which the shortest one
// ends.
func (l *Listing) findPlaces(ctx context.Context) error {
	answers, err := l.readQuorum(ctx, paxos.Cursor{Slot: l.at.Slot, After: l.at.Key})
	if err != nil {
		return err
	}
	l.until = EndOfListing
	for _, inv := range answers {
		if next := (paxos.Place{Slot: inv.Next.Slot, Key: inv.Next.After}); next.Compare(l.until) < 0 {
			l.until = next
		}
	}
	var found []paxos.Place
	for _, inv := range answers {
		before := found // inventories are sorted, and the first usually has all keys
		for _, h := range inv.Held {
			if p := placeOf(h.Key); !h.Rev.IsZero() && p.Compare(l.until) <= 0 && l.wants(h.Key) {
				for len(before) > 0 && before[0].Compare(p) < 0 {
					before = before[1:]
				}
				if len(before) == 0 || before[0] != p {
					found = append(found, p)
				}
			}
		}
	}
	slices.SortFunc(found, paxos.Place.Compare)
	l.keys = l.keys[:0]
	for _, p := range slices.Compact(found) {
		l.keys = append(l.keys, p.Key)
	}
	return nil
}

func (l *Listing) wants(key paxos.Key) bool {
	return l.some.Has(string(key[len(l.bucket.Prefix()):]))
}

// placeOf returns the position of a key in the order of the listing.
func (l *Listing) placeOf(key paxos.Key) paxos.Place {
	if l.inKeyOrder {
		return paxos.Place{Slot: keyOrderSlot, Key: key}
	}
	return placeOf(key)
}

func placeOf(key paxos.Key) paxos.Place { return paxos.Place{Slot: paxos.SlotOf(key), Key: key} }
