package report

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// maxFailingSingletons is the number of failing singletons in a report. It exceeds the number of
// findings that the doctor prints, so the doctor reports that it omits some.
const maxFailingSingletons = 50

// failureKey is the key of a singleton's failure, with the node of its keeper.
type failureKey struct {
	key  term.Raw
	node string
}

// failureKeys collects the failures of singletons during a census.
type failureKeys []failureKey

var isFailurePrefix, _ = term.Prefix(etf.Tuple{entitykey.SingletonFailureTag}) // the prefix is a valid constant

// add adds a tied key in the default bucket, if it begins like that of a failure.
func (all *failureKeys) add(key paxos.Key, ties []paxos.Tie) {
	if encoded := bucket.TermOf(key); isFailurePrefix(string(encoded)) {
		*all = append(*all, failureKey{encoded, tiedNode(ties)})
	}
}

// failureCount has the failures of one singleton.
type failureCount struct {
	status.FailingSingleton
	lastKey term.Raw
}

// persistent returns the first singletons with status.PersistentFailures, ordered by name.
func (all failureKeys) persistent() []failureCount {
	counts := make(map[string]failureCount)
	for _, k := range all {
		f, isFailure := entitykey.ParseSingletonFailure(k.key)
		if !isFailure {
			continue
		}
		name := term.FormatStrict(f.Name)
		c := counts[name]
		c.Last.Failures++
		c.HasCrashed = c.HasCrashed || f.IsCrash
		if f.At >= c.Last.FailedAt {
			c.Name, c.Last.FailedAt, c.Last.Node, c.lastKey = formatName(f.Name), f.At, k.node, k.key
		}
		counts[name] = c
	}
	maps.DeleteFunc(counts, func(_ string, c failureCount) bool { return c.Last.Failures < status.PersistentFailures })
	sorted := slices.SortedFunc(maps.Values(counts), func(a, b failureCount) int { return cmp.Compare(a.Name, b.Name) })
	return sorted[:min(len(sorted), maxFailingSingletons)]
}

// failing returns the result of persistent, with the last errors from the local acceptor.
func (all failureKeys) failing(s *bucket.Store) (singletons []status.FailingSingleton) {
	b := s.Started(bucket.DefaultBucket)
	if b == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.Driver.Context(), maxInspectionTime)
	defer cancel()
	for _, c := range all.persistent() {
		if cause := entitykey.ParseSingletonError(localReplica{ctx, b}.value(c.lastKey)); cause != "" {
			c.Last.Error = status.Excerpt(cause, maxErrorBytes)
		}
		singletons = append(singletons, c.FailingSingleton)
	}
	return singletons
}

func describeSingletonFailure(c keyChange) (subject string, event []Part) {
	f, isFailure := entitykey.ParseSingletonFailure(c.key)
	if !isFailure {
		return "", nil
	}
	if c.entry == nil {
		return formatSingleton(f.Name), c.ended(text("record of a failure erased"))
	}
	what := "failed to start on "
	if f.IsCrash {
		what = "crashed on "
	}
	cause := status.Excerpt(entitykey.ParseSingletonError(c.value), maxErrorBytes)
	return formatSingleton(f.Name), []Part{text(what), {Node: tiedNode(c.entry.Ties)}, text(": "), {Term: cause}}
}
