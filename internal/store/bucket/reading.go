package bucket

import (
	"context"

	"github.com/ergo-services/ergo/etf"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// This file reads many keys at once. A survey decides most of them, and gets decide the others. In
// a slice of results, the zero value marks a key that is still undecided.

const (
	// maxUnsizedGets is the number of gets up to which a reading does not ask for the sizes of
	// their values first.
	maxUnsizedGets = 2
	// maxGetBytes bounds the values that the gets of one reading return, unless there is only one.
	maxGetBytes = 4 << 20
)

// A reading has the results for some keys, as far as they are decided.
type reading struct {
	keys    []paxos.Key
	results []paxos.Result
	// withoutValues makes it return long entries as stubs, except those whose values have up to
	// keptBytes.
	withoutValues bool
	keptBytes     int
}

// Absent returns the positions of the keys that have no entry. It reads them in batches, and omits
// those that remain after an error.
func Absent(ctx context.Context, b *Bucket, keys []paxos.Key) (positions []int) {
	for first := 0; first < len(keys); first += maxStep {
		r := reading{keys: keys[first:min(first+maxStep, len(keys))], withoutValues: true}
		if _, err := r.entries(ctx, b); err != nil {
			break
		}
		for i, result := range r.results {
			if result.Kind != paxos.Found {
				positions = append(positions, first+i)
			}
		}
	}
	return positions
}

// MaxRevs is the highest number of keys for Revs.
const MaxRevs = maxStepWithoutValues

// Revs returns the rev that each key had at some moment during the call, or zero if it had no
// entry. It transfers no long value, and a lost value has its rev too.
func Revs(ctx context.Context, b *Bucket, keys []etf.Term) (_ []paxos.Rev, err error) {
	r := reading{keys: make([]paxos.Key, len(keys)), withoutValues: true}
	for i, key := range keys {
		r.keys[i], err = b.Key(key)
		if err != nil {
			return nil, err
		}
	}
	if err := r.complete(ctx, b); err != nil {
		return nil, err
	}
	revs := make([]paxos.Rev, len(keys))
	for i, result := range r.results {
		if result.Kind == paxos.Found {
			revs[i] = result.Entry.Rev
		}
	}
	return revs, nil
}

// entries decides the keys, and returns their live entries. The event of one whose value is needed
// and lost is Damaged. Before, r has no results, or those of a survey. If the values are too long
// to be read together, it shortens r to its first keys.
func (r *reading) entries(ctx context.Context, b *Bucket) ([]watch.Event, error) {
	if err := r.complete(ctx, b); err != nil {
		return nil, err
	}
	b.store.Driver.Stats.ListedKeys.Add(uint64(len(r.keys)))
	entries := make([]watch.Event, 0, len(r.keys))
	for i := range r.results {
		switch found := &r.results[i]; found.Kind {
		case paxos.Found:
			entries = append(entries, watch.EventOf(r.keys[i], r.trimmed(i, found.Entry)))
		case paxos.Damaged:
			entries = append(entries, watch.Event{Kind: watch.Damaged, Key: r.keys[i], Rev: found.Entry.Rev, Entry: found.Entry})
		}
	}
	return entries, nil
}

// trimmed returns the entry of key i without a long value that the caller does not need. Caches,
// gets and older members return those anyway.
func (r *reading) trimmed(i int, e *paxos.Entry) *paxos.Entry {
	if r.withoutValues && paxos.NeedsStub(r.keys[i], e, max(paxos.DefaultTiming.InlineBytes, r.keptBytes)) {
		return e.Stub()
	}
	return e
}

// complete decides the keys: from memory, by a survey unless there has been one, and by gets.
func (r *reading) complete(ctx context.Context, b *Bucket) error {
	surveyed := len(r.results) > 0
	if !surveyed {
		r.results = make([]paxos.Result, len(r.keys))
	}
	r.decideWith(1, b.finalResults)
	if !surveyed {
		r.survey(ctx, b, r.withoutValues)
	}
	if r.withoutValues {
		return r.completeWithoutValues(ctx, b)
	}
	if len(r.undecided()) > maxUnsizedGets { // their values may not have fitted into the reply
		r.survey(ctx, b, true)
		if err := r.get(ctx, b, true); err != nil {
			return err
		}
	}
	r.reopenStubs()
	return r.get(ctx, b, false)
}

// completeWithoutValues decides the remaining keys, and then reads the values up to keptBytes.
func (r *reading) completeWithoutValues(ctx context.Context, b *Bucket) error {
	if err := r.get(ctx, b, true); err != nil {
		return err
	}
	for i := range r.results {
		if e := r.results[i].Entry; e.IsStub() && e.ValueBytes() <= r.keptBytes {
			r.results[i] = paxos.Result{}
		}
	}
	r.survey(ctx, b, false)
	return r.get(ctx, b, false)
}

// reopenStubs makes the results undecided that are stubs, up to maxGetBytes of values. It ends the
// reading before the next stub.
func (r *reading) reopenStubs() {
	bytes := 0
	for i := range r.results {
		e := r.results[i].Entry
		if !e.IsStub() {
			continue
		}
		if bytes > 0 && bytes+e.ValueBytes() > maxGetBytes {
			r.keys, r.results = r.keys[:i], r.results[:i]
			return
		}
		r.results[i], bytes = paxos.Result{}, bytes+e.ValueBytes()
	}
}

// survey surveys the undecided keys, if they are several.
func (r *reading) survey(ctx context.Context, b *Bucket, withoutValues bool) {
	r.decideWith(2, func(keys []paxos.Key) []paxos.Result {
		return b.surveyAll(ctx, keys, withoutValues)
	})
}

// get decides the undecided keys by concurrent gets.
func (r *reading) get(ctx context.Context, b *Bucket, withoutValues bool) error {
	positions := r.undecided()
	if len(positions) == 0 {
		return nil
	}
	var gets errgroup.Group
	gets.SetLimit(maxStep)
	for _, i := range positions {
		gets.Go(func() error {
			result, err := b.GetUncached(ctx, r.keys[i], withoutValues)
			if lost := lostEntry(r.keys[i], err); lost != nil {
				result, err = r.resultFor(lost), nil
			}
			if err == nil {
				result.Entry = r.trimmed(i, result.Entry)
				r.results[i] = result
			}
			return err
		})
	}
	return gets.Wait()
}

// resultFor returns the result for a lost entry. That may be chosen, so it never counts as absent.
func (r *reading) resultFor(lost *paxos.Entry) paxos.Result {
	if r.withoutValues {
		return paxos.Result{Kind: paxos.Found, Entry: lost}
	}
	return paxos.Result{Kind: paxos.Damaged, Entry: lost}
}

// undecided returns the positions of the keys without a result.
func (r *reading) undecided() (positions []int) {
	for i := range r.results {
		if r.results[i].Kind == 0 {
			positions = append(positions, i)
		}
	}
	return positions
}

// decideWith passes the undecided keys to read, and takes its results, if there are at least that
// many.
func (r *reading) decideWith(least int, read func([]paxos.Key) []paxos.Result) {
	positions := r.undecided()
	if len(positions) < least {
		return
	}
	keys := make([]paxos.Key, len(positions))
	for n, i := range positions {
		keys[n] = r.keys[i]
	}
	for n, result := range read(keys) {
		r.results[positions[n]] = result
	}
}

// finalResults returns a result for each key whose final entry this node knows.
func (b *Bucket) finalResults(keys []paxos.Key) []paxos.Result {
	results := make([]paxos.Result, len(keys))
	for i, e := range b.Finals(keys) {
		if e != nil {
			results[i] = paxos.Result{Kind: paxos.Found, Entry: e}
		}
	}
	return results
}
