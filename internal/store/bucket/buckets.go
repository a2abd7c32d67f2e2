package bucket

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket/roster"
	"github.com/paxoskv/paxoskv/term"
)

// Kinds lists the buckets of the cluster as {Name, Kind}, sorted by name, whichever nodes run them.
// The first put into a bucket records its kind in the cluster. A bucket without that record is
// undecided: it has had no put, or only puts from nodes of release 0.1.
func Kinds(ctx context.Context, s *Store) (etf.List, error) {
	kinds := make(map[string]etf.Atom)
	for _, name := range s.LocalBuckets() {
		kinds[name] = "undecided"
	}
	records, err := WithPrefix(OwnKey(Emptiable))
	if err != nil {
		return nil, err
	}
	for record, err := range Scan(ctx, s.Own(), records) {
		if err != nil {
			return nil, err
		}
		var key [2]string // {emptiable, Name}
		if err := term.DecodeInto(TermOf(record.Key), &key); err != nil {
			return nil, err
		}
		kinds[key[1]] = "permanent"
		if emptiable, _ := term.Decode([]byte(record.Entry.Value)); emptiable == true {
			kinds[key[1]] = "emptiable"
		}
	}
	all := etf.List{}
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		all = append(all, etf.Tuple{[]byte(name), kinds[name]})
	}
	return all, nil
}

// DeclareEmptiable makes a bucket emptiable unless the cluster has decided its kind, and reports
// whether it is emptiable. A restore begins with it, so it also finishes an interrupted ending,
// which would otherwise erase the restored keys when the next supervisor starts.
func DeclareEmptiable(ctx context.Context, b *Bucket) (bool, error) {
	if b.Name() == DefaultBucket {
		return false, nil
	}
	if err := roster.FinishEnding(ctx, rosterKeys{b}); err != nil && !errors.Is(err, roster.ErrLocked) {
		return false, err
	}
	return b.Store().Unstarted(b.Name(), Declaration{Unused: Unused}).Decide(ctx)
}

// Unstarted returns a bucket for one request, whether or not it runs on this node. The members
// store the keys of all buckets, so only the actors and the read cache are missing.
func (s *Store) Unstarted(name string, d Declaration) *Bucket {
	b := s.newBucket(name)
	b.open[Proposer].Store(true)
	b.declaration.Store(&d)
	b.kind.Store(undecided)
	return b
}

// LocalBuckets returns the names of the buckets that run on this node or have keys in its acceptor.
func (s *Store) LocalBuckets() []string {
	names := make(map[string]bool)
	for _, b := range s.Buckets() {
		names[b.name] = true
	}
	var stored []paxos.Key
	s.Driver.View(func(v machine.View) { stored = v.Buckets() })
	for _, prefix := range stored {
		if name := BucketNameOf(prefix); name != "" {
			names[name] = true
		}
	}
	return slices.Collect(maps.Keys(names))
}
