package bucket

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Listing goes through the keys of a bucket, in the order of their places: by hash slot, and in a
// slot by key. All that it has to know to go on is the place that it has reached. So it can be
// continued later, by another node, and after changes of the members.
//
// A quorum tells which keys it holds something for. What was chosen before is among that. The
// entry of each key is then read, from memory if it stays for ever.
type Listing struct {
	inventoryReader
	// wanted says which keys are to be read, by their encoded terms; nil for all.
	wanted func(key string) bool
	// find finds the next keys, and the place up to which it has all.
	find func(context.Context) error
	// at is the place of the last key that was read. keys follow, up to until.
	at, until paxos.Place
	keys      []paxos.Key
	// step is how many keys are read at a time.
	step int
}

// endOfListing is the place after all keys.
var endOfListing = paxos.Place{Slot: paxos.Slots}

// maxStep bounds step, and stepBytes is how much a step may find before the next one is shorter.
const maxStep, maxStepBytes = 128, 1 << 20

// List begins a listing behind a place.
func List(b *Bucket, after paxos.Place) *Listing {
	l := &Listing{inventoryReader: inventoryReader{b, make(map[paxos.NodeID]uint64)}, at: after, until: after, step: 8}
	l.find = l.findPlaces
	return l
}

// At is the place that the listing has reached.
func (l *Listing) At() paxos.Place { return l.at }

// Done says whether all keys were listed.
func (l *Listing) Done() bool { return l.at == endOfListing }

// Next returns the next entries: few, and none where keys were erased meanwhile. It waits for a
// quorum until ctx ends. After an error it can be called again.
func (l *Listing) Next(ctx context.Context) ([]watch.Event, error) {
	if len(l.keys) == 0 && !l.Done() {
		if err := l.find(ctx); err != nil {
			return nil, err
		}
	}
	some := l.keys[:min(l.step, len(l.keys))]
	entries, err := readEntries(ctx, l.bucket, some)
	if err != nil {
		return nil, err
	}
	l.keys = l.keys[len(some):]
	if l.at = l.until; len(l.keys) > 0 {
		l.at = placeOf(some[len(some)-1])
	}
	l.step = nextStep(l.step, entries)
	return entries, nil
}

// nextStep is how many keys to read after a step with these entries: values may be long.
func nextStep(step int, found []watch.Event) int {
	bytes := 0
	for _, c := range found {
		bytes += len(c.Key) + c.Entry.Weight()
	}
	if bytes > maxStepBytes {
		return max(step/4, 1)
	}
	return min(2*step, maxStep)
}

// findPlaces finds the next keys by their places, up to the first at which an answer ends.
func (l *Listing) findPlaces(ctx context.Context) error {
	answers, err := l.readQuorum(ctx, paxos.Cursor{Slot: l.at.Slot, After: l.at.Key})
	if err != nil {
		return err
	}
	l.until = endOfListing
	for _, inv := range answers {
		if next := (paxos.Place{Slot: inv.Next.Slot, Key: inv.Next.After}); next.Compare(l.until) < 0 {
			l.until = next
		}
	}
	var found []paxos.Place
	for _, inv := range answers {
		before := found // as a rule the first answer has all keys, and each is in order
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
	return l.wanted == nil || l.wanted(string(key[len(l.bucket.Prefix()):]))
}

func placeOf(key paxos.Key) paxos.Place { return paxos.Place{Slot: paxos.SlotOf(key), Key: key} }

// readEntries returns the entries of those keys that hold something.
func readEntries(ctx context.Context, b *Bucket, keys []paxos.Key) ([]watch.Event, error) {
	chosen := b.Finals(keys)
	var gets errgroup.Group
	for i, key := range keys {
		if chosen[i] != nil {
			continue
		}
		gets.Go(func() error {
			r, err := b.GetUncached(ctx, key)
			if err == nil && r.Kind == paxos.Found {
				chosen[i] = r.Entry
			}
			return err
		})
	}
	if err := gets.Wait(); err != nil {
		return nil, err
	}
	entries := make([]watch.Event, 0, len(keys))
	for i, e := range chosen {
		if e != nil {
			entries = append(entries, watch.EventOf(keys[i], e))
		}
	}
	return entries, nil
}
