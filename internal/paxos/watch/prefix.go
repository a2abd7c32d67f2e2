package watch

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Selection restricts a subscriber to the keys that begin with a term.
type Selection struct {
	// Path begins the paxos.Path of every selected key. The feed tracks the keys with such a path.
	Path string
	// Has reports whether a key is selected. It is called only for keys whose path matches.
	Has func(paxos.Key) bool
}

// NewSelectionSubscriber is NewSubscriber for the selected keys of a bucket. Other keys cost the
// subscriber nothing.
func NewSelectionSubscriber(client paxos.Client, some Selection, limit int) *Subscriber {
	return &Subscriber{client: client, wide: true, some: some, maxQueued: limit}
}

// pathIndex finds the wide subscribers of a key, and the known keys of a selection.
type pathIndex struct {
	// pathOf is nil until a subscriber has a selection.
	pathOf func(paxos.Key) string
	// subscribers are by the length of their path, and then by the path. Without a selection it is
	// empty.
	subscribers map[int]map[string]map[*Subscriber]struct{}
	// keys are the sorted known keys of each slot; nil until a selection needs the slot.
	keys [paxos.Slots][]indexedKey
}

type indexedKey struct {
	path string
	key  paxos.Key
}

func byPath(a, b indexedKey) int {
	return cmp.Or(strings.Compare(a.path, b.path), cmp.Compare(a.key, b.key))
}

func (x *pathIndex) add(s *Subscriber) {
	path := s.some.Path
	if s.some.Has != nil {
		x.pathOf = s.feed.pathOf
	}
	if x.subscribers == nil {
		x.subscribers = make(map[int]map[string]map[*Subscriber]struct{})
	}
	if x.subscribers[len(path)] == nil {
		x.subscribers[len(path)] = make(map[string]map[*Subscriber]struct{})
	}
	paths := x.subscribers[len(path)]
	if paths[path] == nil {
		paths[path] = make(map[*Subscriber]struct{})
	}
	paths[path][s] = struct{}{}
}

func (x *pathIndex) remove(s *Subscriber) {
	path := s.some.Path
	paths := x.subscribers[len(path)]
	delete(paths[path], s)
	if len(paths[path]) == 0 {
		delete(paths, path)
	}
	if len(paths) == 0 {
		delete(x.subscribers, len(path))
	}
	if len(x.subscribers) == 0 || len(x.subscribers) == 1 && x.subscribers[0] != nil { // no selection is left
		*x = pathIndex{subscribers: x.subscribers}
	}
}

// len returns the number of distinct paths.
func (x *pathIndex) len() (n int) {
	for _, paths := range x.subscribers {
		n += len(paths)
	}
	return n
}

// all returns the distinct paths in order.
func (x *pathIndex) all() (all []string) {
	for _, paths := range x.subscribers {
		all = slices.AppendSeq(all, maps.Keys(paths))
	}
	slices.Sort(all)
	return all
}

// covering yields the wide subscribers whose paths begin the given one.
func (x *pathIndex) covering(path string) iter.Seq[*Subscriber] {
	return func(yield func(*Subscriber) bool) {
		for length, paths := range x.subscribers {
			if length > len(path) {
				continue
			}
			for s := range paths[path[:length]] {
				if !yield(s) {
					return
				}
			}
		}
	}
}

// covers reports whether the path of a wide subscriber begins the given one.
func (x *pathIndex) covers(path string) bool {
	for range x.covering(path) {
		return true
	}
	return false
}

// each calls do for every wide subscriber that watches a key.
func (x *pathIndex) each(key paxos.Key, do func(*Subscriber)) {
	var path string
	if x.pathOf != nil {
		path = x.pathOf(key)
	}
	for s := range x.covering(path) {
		if s.some.Has == nil || s.some.Has(key) {
			do(s)
		}
	}
}

// selects reports whether a key is within the path of a subscriber, provided that one has a
// selection.
func (x *pathIndex) selects(key paxos.Key) bool { return x.pathOf != nil && x.covers(x.pathOf(key)) }

// isListed reports whether a key is within the path of a selection that a quorum has listed.
func (x *pathIndex) isListed(key paxos.Key) bool {
	if x.pathOf == nil {
		return false
	}
	for s := range x.covering(x.pathOf(key)) {
		if s.listed {
			return true
		}
	}
	return false
}

// update records whether a key is known, if its slot is indexed.
func (x *pathIndex) update(slot int, key paxos.Key, known bool) {
	if x.keys[slot] == nil {
		return
	}
	k := indexedKey{x.pathOf(key), key}
	switch i, found := slices.BinarySearchFunc(x.keys[slot], k, byPath); {
	case known && !found:
		x.keys[slot] = slices.Insert(x.keys[slot], i, k)
	case !known && found:
		x.keys[slot] = slices.Delete(x.keys[slot], i, i+1)
	}
}

// maxIndexedPerTake is about how many keys one Take may index, because the node waits meanwhile.
const maxIndexedPerTake = 4096

// index indexes a slot unless that is done, and returns how many keys it examined. A subscriber
// must have a selection.
func (f *feed) index(slot int) int {
	x := &f.paths
	if x.keys[slot] != nil || len(f.known[slot]) == 0 {
		return 0
	}
	keys := make([]indexedKey, 0, len(f.known[slot]))
	for key := range f.known[slot] {
		keys = append(keys, indexedKey{x.pathOf(key), key})
	}
	slices.SortFunc(keys, byPath)
	x.keys[slot] = keys
	return len(keys)
}

// within returns the keys of an indexed slot whose paths begin with path. The result is valid until
// the next update.
func (x *pathIndex) within(slot int, path string) []indexedKey {
	keys := x.keys[slot]
	from, _ := slices.BinarySearchFunc(keys, indexedKey{path: path}, byPath)
	to := from
	for to < len(keys) && strings.HasPrefix(keys[to].path, path) {
		to++
	}
	return keys[from:to]
}
