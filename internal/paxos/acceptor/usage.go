package acceptor

import (
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// Usage returns the size of the entries. The caller must not modify it.
func (a *Acceptor) Usage() *capacity.Usage { return &a.usage }

// Buckets returns the prefixes of the buckets that have a live entry. It examines no record.
func (a *Acceptor) Buckets() []paxos.Key { return slices.Sorted(maps.Keys(a.liveKeys.Items)) }

// accountUsage accounts for a key whose entry changes. Either entry may be nil.
func (a *Acceptor) accountUsage(key paxos.Key, before, after *paxos.Entry) {
	a.usage.Replace(key, before, after)
	prefix, ok := paxos.BucketPrefix(key)
	if !ok || before.Live() == after.Live() {
		return
	}
	switch count := a.liveKeys.Items[prefix]; {
	case count == nil:
		a.liveKeys.Set(paxos.Key(strings.Clone(string(prefix))), new(1))
	case after.Live():
		*count++
	case *count > 1:
		*count--
	default:
		a.liveKeys.Delete(prefix)
	}
}
