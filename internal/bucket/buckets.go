package bucket

import (
	"context"
	"maps"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// Kinds lists the buckets of the cluster as {Name, Kind}, sorted by name, whichever nodes run them.
// The first put into a bucket records its kind in the cluster. A bucket without that record is
// undecided: it has had no put, or only puts from nodes of 9fe3901.
func Kinds(ctx context.Context, s *store.Store) (etf.List, error) {
	kinds := make(map[string]etf.Atom)
	for _, name := range s.LocalBuckets() {
		kinds[name] = "undecided"
	}
	records, err := term.Prefix(store.OwnKey(store.Emptiable))
	if err != nil {
		return nil, err
	}
	for record, err := range Scan(ctx, s.Own(), records) {
		if err != nil {
			return nil, err
		}
		var key [2]string // {emptiable, Name}
		if err := term.DecodeInto(store.TermOf(record.Key), &key); err != nil {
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
// whether it is emptiable.
func DeclareEmptiable(ctx context.Context, b *store.Bucket) (bool, error) {
	if b.Name() == store.DefaultBucket {
		return false, nil
	}
	return b.Store().Unstarted(b.Name(), store.Declaration{Unused: Unused}).Decide(ctx)
}
