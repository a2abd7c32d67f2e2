package agent

import (
	"context"

	"github.com/paxoskv/paxoskv"
)

// ListingKind selects the function that lists a prefix.
type ListingKind string

// The kinds of listings. ByWatch takes the events of a new watch up to Current.
const (
	ByScan  ListingKind = "Scan"
	ByKeys  ListingKind = "Keys"
	ByRange ListingKind = "Range"
	ByWatch ListingKind = "WatchAll"
)

// Listing is a request to list the string keys with a prefix.
type Listing struct {
	Kind   ListingKind
	Prefix string
	Options
}

// ListedEntry is an entry whose value is a string.
type ListedEntry struct {
	Value string
	Rev   paxoskv.Rev
}

// Listed is the result of a Listing.
type Listed struct {
	Entries map[string]ListedEntry
	Err     *Error
}

// List runs a listing.
func (n *Node) List(l Listing, result *Listed) error {
	ctx, cancel := context.WithTimeout(context.Background(), l.Timeout)
	defer cancel()
	result.Entries = make(map[string]ListedEntry)
	kv := l.store().WithPrefix(l.Prefix)
	entries := kv.Scan(ctx)
	switch l.Kind {
	case ByKeys:
		entries = kv.Keys(ctx)
	case ByRange:
		entries = kv.Range(ctx)
	case ByWatch:
		result.Err = toError(result.watch(ctx, kv))
		return nil
	}
	for e, err := range entries {
		if err != nil {
			result.Err = toError(err)
			break
		}
		result.add(e)
	}
	return nil
}

func (l *Listed) add(e paxoskv.Entry) {
	key, _ := e.Key.(string)
	value, _ := e.Value.(string)
	l.Entries[key] = ListedEntry{value, e.Rev}
}

// watch applies the events of a new watch until it is current.
func (l *Listed) watch(ctx context.Context, kv *paxoskv.Store) error {
	events, err := kv.WatchAll(ctx)
	if err != nil {
		return err
	}
	for e := range events {
		switch key, _ := e.Key.(string); {
		case e.Kind == paxoskv.Chosen:
			l.add(e.Entry)
		case e.Kind == paxoskv.Erased:
			delete(l.Entries, key)
		case e.Kind == paxoskv.Missed && key == "":
			clear(l.Entries)
		case e.Kind == paxoskv.Current:
			return nil
		}
	}
	return paxoskv.ErrClosed
}
