package bucket

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// A message frees its room only after a host has created the record of its receiver. A full cluster
// therefore admits a new record without a state if a message is due for that entity. The put does
// not show its purpose, and the keys of messages sort by time, so the node lists them.

const (
	// receiversTimeout bounds a listing of due messages.
	receiversTimeout = 30 * time.Second
	// minReceiversAge is how long the result of a listing is used at least.
	minReceiversAge = 250 * time.Millisecond
	// receiversAgeFactor is that time as a multiple of the listing's duration. It bounds the cost.
	receiversAgeFactor = 4
	// maxReceivers bounds the entities in a result. Those with later messages follow as the earlier
	// ones end.
	maxReceivers = 100_000
)

// dueReceivers has the recent listings of the entities with due messages, by kind.
type dueReceivers struct {
	mu       sync.Mutex
	listings map[etf.Atom]*receiverListing
}

type receiverListing struct {
	// ids has the hashes of the entities' ids, once done is closed.
	ids  map[uint64]bool
	done chan struct{}
}

// startsReceiver reports whether a put creates a record without a state for an entity that has
// recently had a due message.
func (b *Bucket) startsReceiver(ctx context.Context, r *paxos.Request) bool {
	kind, id, isRecord := entitykey.ParseRecordKey(TermOf(r.Key))
	record, err := entitykey.ParseRecord(term.Raw(r.Value))
	if !isRecord || err != nil || record.State != nil {
		return false
	}
	listing := b.receiversOf(kind)
	select {
	case <-listing.done:
		return listing.ids[paxos.Hash(paxos.Key(id))]
	case <-ctx.Done():
		return false
	}
}

// receiversOf returns a recent listing, or begins one. It outlasts the request, whose timeout may
// be too short for a long backlog.
func (b *Bucket) receiversOf(kind etf.Atom) *receiverListing {
	d := &b.receivers
	d.mu.Lock()
	defer d.mu.Unlock()
	if listing := d.listings[kind]; listing != nil {
		return listing
	}
	if d.listings == nil {
		d.listings = make(map[etf.Atom]*receiverListing)
	}
	listing := &receiverListing{done: make(chan struct{})}
	d.listings[kind] = listing
	go func() {
		began := time.Now()
		listing.ids = b.listReceivers(kind)
		close(listing.done)
		time.AfterFunc(max(receiversAgeFactor*time.Since(began), minReceiversAge), func() {
			d.mu.Lock()
			defer d.mu.Unlock()
			delete(d.listings, kind)
		})
	}()
	return listing
}

// listReceivers returns the hashes of the ids that have a due message. After an error it returns
// those found so far, because a host repeats the attempt of a refused message.
func (b *Bucket) listReceivers(kind etf.Atom) map[uint64]bool {
	ctx, cancel := context.WithTimeout(context.Background(), receiversTimeout)
	defer cancel()
	now, _ := b.store.Driver.Clocks.QuorumTime()
	ids := make(map[uint64]bool)
	// The time in a message is the estimate of its sender, which may be ahead.
	for t, err := range Messages(ctx, b, kind, 0, now.Add(entitykey.ClockMargin).UnixMilli(), func(entitykey.Ticket) bool { return true }) {
		if err != nil || len(ids) == maxReceivers {
			break
		}
		ids[paxos.Hash(paxos.Key(t.ID))] = true
	}
	return ids
}

// Messages iterates over the wanted messages of a kind from one time to before another, and reads
// no request.
func Messages(ctx context.Context, b *Bucket, kind etf.Term, from, to int64, isWanted func(entitykey.Ticket) bool) iter.Seq2[entitykey.Ticket, error] {
	return func(yield func(entitykey.Ticket, error) bool) {
		all, prefixErr := WithPrefix(entitykey.MessagesOf(kind))
		after, afterErr := b.Key(entitykey.BeforeMessages(kind, from))
		before, beforeErr := b.Key(entitykey.BeforeMessages(kind, to))
		if err := errors.Join(prefixErr, afterErr, beforeErr); err != nil {
			yield(entitykey.Ticket{}, err)
			return
		}
		wanted := all.WithoutValues().Where(func(key string) bool {
			t, ok := entitykey.ParseMessageKey(term.Raw(key))
			return ok && isWanted(t)
		})
		for e, err := range Between(ctx, b, wanted, after, before) {
			if err != nil {
				yield(entitykey.Ticket{}, err)
				return
			}
			if t, _ := entitykey.ParseMessageKey(TermOf(e.Key)); !yield(t, nil) {
				return
			}
		}
	}
}
