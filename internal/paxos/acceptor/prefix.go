package acceptor

import (
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxRangeBytes is the approximate maximum size of the keys in a paxos.Range.
const maxRangeBytes = 256 << 10

// selection is the part of a bucket that an inventory request concerns.
type selection struct {
	prefix paxos.Key
	// paths is nil for all keys.
	paths paxos.Paths
}

// selects reports whether a key belongs to a selection.
func selects[T paxos.Key | []byte](s selection, key T) bool {
	return hasPrefix(key, s.prefix) && (s.paths == nil || s.paths.Select(string(key[len(s.prefix):])))
}

// lookUp returns the keys of a selection that have a record, from the index of its bucket. ok is
// false if the member has to scan its records instead: the selection is the whole bucket, the index
// is incomplete, or the keys are more than one reply may examine.
func (a *Acceptor) lookUp(s selection) (keys []paxos.Key, ok bool) {
	if s.paths == nil {
		return nil, false
	}
	x := a.useIndex(s.prefix)
	if x == nil {
		return nil, false
	}
	var terms []string
	bytes := 0
	for _, path := range s.paths {
		for term := range x.terms(path, "") {
			bytes += len(term)
			if len(terms) == inventoryScan || bytes > maxLookUpBytes {
				return nil, false
			}
			terms = append(terms, term)
		}
	}
	return keysOf(s.prefix, terms), true
}

// maxLookUpBytes bounds the keys that lookUp copies for one reply.
const maxLookUpBytes = 4 << 20

// slotReader returns the sorted keys and revs of a slot that sort after last, and how many records
// it has examined. The slots must ascend from call to call.
type slotReader func(slot int, last paxos.Key) (held []paxos.HeldRev, seen int)

// slotsOf returns the reader of the keys of a selection.
func (a *Acceptor) slotsOf(s selection) slotReader {
	keys, ok := a.lookUp(s)
	if !ok {
		return func(slot int, last paxos.Key) ([]paxos.HeldRev, int) { return a.after(slot, s, last) }
	}
	places := make([]paxos.Place, len(keys))
	for i, key := range keys {
		places[i] = paxos.Place{Slot: paxos.SlotOf(key), Key: key}
	}
	slices.SortFunc(places, paxos.Place.Compare)
	return func(slot int, last paxos.Key) (held []paxos.HeldRev, seen int) {
		for ; len(places) > 0 && places[0].Slot <= slot; places = places[1:] {
			if p := places[0]; p.Slot == slot && p.Key > last {
				at := a.locate(p.Key)
				held = append(held, at.in.heldRev(at.at, p.Key))
			}
		}
		return held, len(held)
	}
}

// Range returns the reply to a request for keys in key order.
func (a *Acceptor) Range(q paxos.RangeRequest) paxos.Range {
	ans := paxos.Range{Round: q.Round}
	x := a.useIndex(q.Prefix)
	if x == nil {
		return ans
	}
	ans.Indexed = true
	terms, bytes := make([]string, 0, 32), 0
	for term := range x.terms(q.Path, q.After) {
		if len(terms) >= max(q.Limit, 1) || bytes >= maxRangeBytes {
			ans.More = true
			break
		}
		terms, bytes = append(terms, term), bytes+sizeOf(q.Prefix)+len(term)
	}
	ans.Keys = keysOf(q.Prefix, terms)
	return ans
}

// keysOf returns the keys of some terms in a bucket. They share one allocation.
func keysOf(prefix paxos.Key, terms []string) (keys []paxos.Key) {
	length := len(terms) * len(prefix)
	for _, term := range terms {
		length += len(term)
	}
	var text strings.Builder
	text.Grow(length)
	keys = slices.Grow(keys, len(terms))
	for _, term := range terms {
		from := text.Len()
		text.WriteString(string(prefix))
		text.WriteString(term)
		keys = append(keys, paxos.Key(text.String()[from:]))
	}
	return keys
}
