package acceptor

import (
	"cmp"
	"slices"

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

// hashedRef is a record with the low half of its key's hash.
type hashedRef struct {
	at   ref
	hash uint32
}

func (x hashedRef) slot() int { return int(x.hash % paxos.Slots) }

// lookUp returns the records of a selection from the index of its bucket, ordered by slot. They
// include any others with the same hashes. ok is false if the member has to scan its records
// instead: the selection is the whole bucket, the index is incomplete, or the keys are more than
// one reply may examine or sort.
func (a *Acceptor) lookUp(s selection) (found []hashedRef, ok bool) {
	if s.paths == nil {
		return nil, false
	}
	x := a.useIndex(s.prefix)
	if x == nil {
		return nil, false
	}
	var hashes []uint32
	sorted := x.sorted
	for _, path := range s.paths {
		hashes, ok = x.appendHashes(hashes, path, inventoryScan, &a.indexes.memory)
		if !ok || x.sorted-sorted > inventoryScan {
			return nil, false
		}
	}
	slices.SortFunc(hashes, func(x, y uint32) int { return cmp.Or(cmp.Compare(x%paxos.Slots, y%paxos.Slots), cmp.Compare(x, y)) })
	for _, hash := range slices.Compact(hashes) {
		for at := range a.records[hash%groups].withHash(hash) {
			found = append(found, hashedRef{at, hash})
		}
	}
	return found, true
}

// slotReader returns records of a slot. The result is valid until the next call, whose slot must be
// higher. The caller may modify it.
type slotReader func(slot int) []hashedRef

// allRecords returns the reader of all records.
func (a *Acceptor) allRecords() slotReader {
	var found []hashedRef
	return func(slot int) []hashedRef {
		found = found[:0]
		for at, hash := range a.records[slot%groups].refs(slot) {
			found = append(found, hashedRef{at, hash})
		}
		return found
	}
}

// candidatesOf returns a reader of at least the records of a selection.
func (a *Acceptor) candidatesOf(s selection) slotReader {
	rest, ok := a.lookUp(s)
	if !ok {
		return a.allRecords()
	}
	return func(slot int) []hashedRef {
		for len(rest) > 0 && rest[0].slot() < slot {
			rest = rest[1:]
		}
		n := 0
		for n < len(rest) && rest[n].slot() == slot {
			n++
		}
		found := rest[:n]
		rest = rest[n:]
		return found
	}
}

// withPrefix removes the candidates whose keys lack a prefix. Each record is a cache miss, and in
// this short loop the CPU overlaps them.
func (s *records) withPrefix(candidates []hashedRef, prefix paxos.Key) []hashedRef {
	kept := candidates[:0]
	for _, x := range candidates {
		isPacked := x.at&isOpen == 0
		if isPacked && s.hasPrefix(x.at-1, prefix) || !isPacked && hasPrefix(s.open.get(x.at).key, prefix) {
			kept = append(kept, x)
		}
	}
	return kept
}

// Range returns the reply to a request for keys in key order.
func (a *Acceptor) Range(q paxos.RangeRequest) paxos.Range {
	ans := paxos.Range{Round: q.Round}
	x := a.useIndex(q.Prefix)
	if x == nil {
		return ans
	}
	ans.Indexed = true
	bytes := 0
	for key := range x.keys(q.Path, q.After, &a.indexes.memory) {
		if len(ans.Keys) >= max(q.Limit, 1) || bytes >= maxRangeBytes {
			ans.More = true
			break
		}
		ans.Keys, bytes = append(ans.Keys, key), bytes+sizeOf(key)
	}
	return ans
}
