package watch

import (
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// While no subscriber watches all keys, a feed reads only the selected ones. It has one position in
// the change log of each member, and requests the changes of all its paths together. For a new path
// it interrupts those requests for a listing of that path alone, and then continues at the same
// position. So a new subscriber costs what it selects.

const (
	// maxNamedPaths is the number of paths that a request for changes may name. If more are
	// watched, it requests all changes of the bucket.
	maxNamedPaths = 64
	// maxListedPaths is the number of paths that are listed together.
	maxListedPaths = 256
	// maxObsoletePaths is by how many the unlisted paths of a reader may exceed the subscribers.
	// Those of a disconnected member would otherwise accumulate.
	maxObsoletePaths = 1024
)

// unlistedPath is a path whose keys a member has yet to list.
type unlistedPath struct {
	path string
	// lastRound is the last poll round that can complete without the listing.
	lastRound uint64
}

// listPath has all members list a path, unless the feed already tracks its keys. Call it before the
// subscriber is added.
func (f *feed) listPath(path string) {
	if f.dense > 0 || f.paths.covers(path) {
		return
	}
	for _, r := range f.readers {
		r.unlisted = append(r.unlisted, unlistedPath{path, f.round})
		if len(r.unlisted) > len(f.wide)+maxObsoletePaths {
			*r = reader{} // it starts over with the paths that are still watched
		}
	}
}

// listAllPaths has a member list the paths of all subscribers again.
func (f *feed) listAllPaths(r *reader) {
	for _, path := range f.paths.all() {
		r.unlisted = append(r.unlisted, unlistedPath{path: path})
	}
	r.mayList = true
}

// nextPaths returns the paths of a reader's next request, or nil for all keys. If a listing of
// paths is due, it moves the cursor to its start.
func (f *feed) nextPaths(r *reader) paxos.Paths {
	if r.cursor.Slot < paxos.Slots {
		return r.listing
	}
	r.listing = nil
	if !r.mayList || len(r.unlisted) == 0 {
		return f.changedPaths()
	}
	paths := make([]string, min(len(r.unlisted), maxListedPaths))
	for i := range paths {
		paths[i] = r.unlisted[i].path
	}
	r.unlisted = slices.Delete(r.unlisted, 0, len(paths))
	r.listing, r.mayList = paxos.NewPaths(paths...), false
	r.cursor.Slot, r.cursor.After = 0, ""
	f.round++ // an earlier listing may have had the same cursor, and a late reply to it must not match
	return r.listing
}

// changedPaths returns the paths of a request for changes, or nil if it names keys or covers the
// whole bucket.
func (f *feed) changedPaths() paxos.Paths {
	if f.dense > 0 || len(f.wide) == 0 || f.paths.len()+len(f.narrow) > maxNamedPaths {
		return nil
	}
	paths := f.paths.all()
	for key := range f.narrow {
		paths = append(paths, f.paths.pathOf(key))
	}
	return paxos.NewPaths(paths...)
}

// omitsChanges reports whether a reply with changes may omit some that a subscriber must learn: the
// request did not name the subscriber's path yet, and the other members have already provided its
// snapshot.
func (f *feed) omitsChanges(r *reader, inv paxos.Inventory) bool {
	if inv.From.Slot < paxos.Slots || len(r.unlisted) == 0 {
		return false
	}
	completed := f.completedRound()
	return slices.ContainsFunc(r.unlisted, func(p unlistedPath) bool { return inv.Round <= p.lastRound && p.lastRound < completed })
}

// refreshUnlistedPaths is refreshUnlisted for a listing of paths. It leaves the floors of the slots
// alone, because those also show that an entry of another path may have been skipped.
func (f *feed) refreshUnlistedPaths(paths paxos.Paths, inv paxos.Inventory, held map[paxos.Key]int) {
	f.listedFloor = paxos.MaxBallot(f.listedFloor, inv.Floor)
	for i := inv.From.Slot; i <= inv.Next.Slot && i < paxos.Slots; i++ {
		if len(f.known[i]) == 0 {
			continue
		}
		f.index(i)
		for _, path := range paths {
			for _, k := range f.paths.within(i, path) {
				_, holds := held[k.key]
				if f.known[i][k.key].live() && !holds && pageCovers(k.key, i, inv) {
					f.refresh(k.key).forced = true
				}
			}
		}
	}
}

// forgetPath releases the state of the keys of a path that are no longer watched. Its cost does not
// depend on the keys of other paths.
func (f *feed) forgetPath(path string) {
	if f.paths.covers(path) {
		return
	}
	for slot := range f.known {
		f.index(slot)
		for _, k := range slices.Clone(f.paths.within(slot, path)) {
			if !f.watched(k.key) {
				f.forget(slot, k.key)
			}
		}
	}
	f.forgetUnreported()
}

// forgetUnreported drops the members' unreported revs of the keys that are no longer watched.
func (f *feed) forgetUnreported() {
	for _, r := range f.readers {
		maps.DeleteFunc(r.unreported, func(key paxos.Key, _ paxos.Rev) bool { return !f.watched(key) })
	}
}

// pathOf returns the path of a key of the feed's bucket.
func (f *feed) pathOf(key paxos.Key) string {
	return paxos.PathOf(strings.TrimPrefix(string(key), string(f.prefix))).String()
}
