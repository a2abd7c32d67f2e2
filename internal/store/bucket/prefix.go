package bucket

import (
	"cmp"
	"context"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/term"
)

// Selection restricts a listing to some keys of a bucket. The nil Selection has all keys.
type Selection struct {
	// path begins the path of every selected key. Members filter by it, unless it is empty.
	path string
	// filter is the form of path in a request, or nil if that is empty.
	filter paxos.Paths
	// has reports whether the key with an encoded term is selected. Members may list others too.
	has func(term string) bool
	// withoutValues and keptBytes are as in a reading.
	withoutValues bool
	keptBytes     int
}

var allKeys = Where(func(string) bool { return true })

// WithPrefix selects the keys that begin with a term, as term.Prefix defines it.
func WithPrefix(prefix any) (*Selection, error) {
	begins, err := term.Prefix(prefix)
	if err != nil {
		return nil, fmt.Errorf("prefix: %w", err)
	}
	canonical, _ := term.Key(prefix) // Prefix has checked it
	some := &Selection{path: paxos.PathOf(string(canonical)).String(), has: begins}
	if some.path != "" {
		some.filter = paxos.NewPaths(some.path)
	}
	return some, nil
}

// Where selects the keys for whose encoded terms wanted returns true. The members still list all
// keys.
func Where(wanted func(term string) bool) *Selection { return &Selection{has: wanted} }

// Where restricts s to the keys for whose encoded terms wanted returns true.
func (s *Selection) Where(wanted func(term string) bool) *Selection {
	some := *s
	some.has = func(term string) bool { return s.has(term) && wanted(term) }
	return &some
}

// TextKeys selects the binaries in UTF-8 that begin with a text.
func TextKeys(prefix string) *Selection {
	some, _ := WithPrefix([]byte(prefix)) // every binary is a prefix
	return some.Where(func(term string) bool { return paxos.PathOf(term).IsText() })
}

// WithoutValues selects the keys of s, and makes a listing return each long entry as a stub. No
// member then reads a value from its disk.
func (s *Selection) WithoutValues() *Selection {
	some := *cmp.Or(s, allKeys)
	some.withoutValues = true
	return &some
}

// omitsValues reports whether s is a result of WithoutValues.
func (s *Selection) omitsValues() bool { return s != nil && s.withoutValues }

type keptBytesKey struct{}

// ListShortValues returns a context with which a listing of package paxoskv, which has no option
// for that, reads only values of up to maxBytes. The Raw of a longer entry may be empty.
func ListShortValues(ctx context.Context, maxBytes int) context.Context {
	return context.WithValue(ctx, keptBytesKey{}, maxBytes)
}

// For returns s, with the limit of ListShortValues if ctx has one.
func (s *Selection) For(ctx context.Context) *Selection {
	if maxBytes, ok := ctx.Value(keptBytesKey{}).(int); ok {
		s = s.WithoutValues()
		s.keptBytes = maxBytes
	}
	return s
}

// Has reports whether the key with an encoded term is selected.
func (s *Selection) Has(term string) bool { return s == nil || s.has(term) }

// paths returns the filter for the members, or nil if they must list all keys.
func (s *Selection) paths() paxos.Paths {
	if s == nil {
		return nil
	}
	return s.filter
}

// SubscribePrefix watches the keys of a bucket that begin with a term, as term.Prefix defines it.
func SubscribePrefix(b *Bucket, prefix any) (*Subscription, error) {
	some, err := WithPrefix(prefix)
	if err != nil {
		return nil, err
	}
	return SubscribeSome(b, some), nil
}

// SubscribeSome watches the selected keys of a bucket.
func SubscribeSome(b *Bucket, some *Selection) *Subscription {
	skip := len(b.Prefix())
	has := func(k paxos.Key) bool { return some.has(string(k[skip:])) }
	s := newSubscription(b)
	s.subscriber = s.store.Driver.SubscribeSome(b.Prefix(), watch.Selection{Path: some.path, Has: has}, MaxQueuedEvents)
	return s
}
