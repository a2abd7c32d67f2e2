package report

import (
	"cmp"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// As for hosts, the census finds the locks of singletons, and each report reads only those.

// maxSingletons is the number of singletons in a report.
const maxSingletons = 200

// singletonLock is the lock of a singleton that a census has found.
type singletonLock struct {
	key  paxos.Key
	name string
}

// singletonKeys collects the keys of singletons during a census.
type singletonKeys []paxos.Key

var isSingletonPrefix, _ = term.Prefix(etf.Tuple{coord.SingletonModule}) // the prefix is a valid constant

// add adds a lock in the default bucket, if it begins like that of a singleton.
func (all *singletonKeys) add(key paxos.Key) {
	if isSingletonPrefix(string(bucket.TermOf(key))) {
		*all = append(*all, key)
	}
}

// first returns the first maxSingletons locks, ordered by name, and the number of the others.
func (all singletonKeys) first() (locks singletonLocks, omitted int) {
	slices.Sort(all)
	kept := min(len(all), maxSingletons)
	for _, key := range all[:kept] {
		if parts := elementsOf(bucket.TermOf(key)); len(parts) == 2 {
			locks = append(locks, singletonLock{key, formatName(parts[1])})
		}
	}
	slices.SortStableFunc(locks, func(a, b singletonLock) int { return cmp.Compare(a.name, b.name) })
	return locks, len(all) - kept
}

type singletonLocks []singletonLock

// current returns the singletons whose locks are live, each with the node that its lock is tied to.
func (all singletonLocks) current(s *bucket.Store) (singletons []status.Singleton) {
	if len(all) == 0 {
		return nil
	}
	s.Driver.View(func(v machine.View) {
		for _, lock := range all {
			if e := v.Entry(lock.key); e.Live() {
				singletons = append(singletons, status.Singleton{Name: lock.name, Node: tiedNode(e.Ties)})
			}
		}
	})
	return singletons
}

// tiedNode returns the first node that an entry is tied to, or "".
func tiedNode(ties []paxos.Tie) string {
	if i := slices.IndexFunc(ties, hasNode); i >= 0 {
		return ties[i].Node
	}
	return ""
}
