package access

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// maxUnknownBuckets is the number of unknown buckets that are logged and reported at a time.
const maxUnknownBuckets = 10

// namedBuckets returns each bucket that a right names, with the first name of such a token, sorted.
func namedBuckets(grants map[hash]Grant) (named []status.UnknownBucket) {
	for _, g := range grants {
		for _, r := range g.Rights {
			if r.Bucket != "" {
				named = append(named, status.UnknownBucket{Bucket: r.Bucket, Token: g.Name})
			}
		}
	}
	slices.SortFunc(named, func(a, b status.UnknownBucket) int {
		return cmp.Or(cmp.Compare(a.Bucket, b.Bucket), cmp.Compare(a.Token, b.Token))
	})
	return slices.CompactFunc(named, func(a, b status.UnknownBucket) bool { return a.Bucket == b.Bucket })
}

// checkBuckets finds the buckets of the rights that do not run, and logs each one once. Such a
// right usually lacks its bucket, as write:shop/* does. It stays valid, because a bucket can start
// later.
func (f *File) checkBuckets(runs func(bucket string) bool, log *slog.Logger) {
	var unknown []status.UnknownBucket
	for _, named := range f.buckets {
		if len(unknown) < maxUnknownBuckets && !runs(named.Bucket) {
			unknown = append(unknown, named)
		}
	}
	for _, u := range unknown {
		if !slices.Contains(f.UnknownBuckets(), u) {
			log.Warn("a right names a bucket that this node does not run", "token", u.Token, "bucket", u.Bucket,
				"hint", "start the bucket, or correct the right; that to a prefix is LEVEL:PaxosKV/PREFIX*")
		}
	}
	f.unknown.Store(&unknown)
}

// UnknownBuckets returns the result of the last check of the buckets. A nil File has none.
func (f *File) UnknownBuckets() []status.UnknownBucket {
	if f == nil || f.unknown.Load() == nil {
		return nil
	}
	return *f.unknown.Load()
}
