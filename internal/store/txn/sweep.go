package txn

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// intentLifetime and recordLifetime are how long a member stores an intent or a record before
	// it removes it. A record outlasts maxRecordIdle and the longest patience, so that a sweep does
	// not abort a running transaction.
	intentLifetime = 500 * time.Millisecond
	recordLifetime = 7 * time.Second
	// maxRemovals is how many keys a sweep works on at a time, and sweepTimeout bounds it.
	maxRemovals  = 64
	sweepTimeout = 30 * time.Second
)

// sweeper is the state of a node's sweeps. Only the running one uses seen.
type sweeper struct {
	isRunning atomic.Bool
	// seen has the intents and records of the last sweep.
	seen map[paxos.Key]sighting
}

// A sighting is when a sweep first found an entry.
type sighting struct {
	rev paxos.Rev
	at  time.Time
}

// Sweep starts to remove the intents of failed owners, and the records that are no longer used.
// stored has those of the local acceptor. Call it periodically. It does not block.
func (n *Node) Sweep(keys Keys, stored map[paxos.Key]*paxos.Entry) {
	s := &n.sweeper
	if !s.isRunning.CompareAndSwap(false, true) {
		return
	}
	old := s.findOld(stored)
	if len(old) == 0 {
		s.isRunning.Store(false)
		return
	}
	go func() {
		defer s.isRunning.Store(false)
		ctx, cancel := context.WithTimeout(n.ctx, sweepTimeout)
		defer cancel()
		var removals errgroup.Group
		removals.SetLimit(maxRemovals)
		for _, key := range old {
			removals.Go(func() error { return n.remove(ctx, keys, key, stored[key]) })
		}
		_ = removals.Wait() // the next sweep finds what remains
	}()
}

// findOld returns the keys whose entries have exceeded their lifetime.
func (s *sweeper) findOld(stored map[paxos.Key]*paxos.Entry) (old []paxos.Key) {
	before, now := s.seen, time.Now()
	s.seen = make(map[paxos.Key]sighting, len(stored))
	for key, e := range stored {
		seen := before[key]
		if seen.rev != e.Rev {
			seen = sighting{e.Rev, now}
		}
		s.seen[key] = seen
		if age := now.Sub(seen.at); age >= recordLifetime || age >= intentLifetime && !isRecord(e) {
			old = append(old, key)
		}
	}
	return old
}

// remove removes an intent or a record that the local acceptor stores.
func (n *Node) remove(ctx context.Context, keys Keys, key paxos.Key, stored *paxos.Entry) error {
	switch cur, err := get(ctx, keys, key); {
	case err != nil:
		return err
	case revOf(cur) != stored.Rev: // the acceptor has missed a change, or its entry was never chosen
		_, err = keys.Run(ctx, paxos.Request{Kind: paxos.Settle, Key: key})
		return err
	case isRecord(cur):
		return removeRecord(ctx, keys, key, cur)
	default:
		in, err := intentOf(key, cur)
		if err != nil {
			return err
		}
		return n.awaitIntent(ctx, keys, in)
	}
}

// removeRecord resolves the remaining intents of the transaction that the entry e has committed,
// and then deletes e.
func removeRecord(ctx context.Context, keys Keys, key paxos.Key, e *paxos.Entry) error {
	lockedKeys, err := decodeRecord(e.Value)
	if err != nil {
		return err
	}
	committed := record{key, e.Prev}
	err = inParallel(lockedKeys, func(locked paxos.Key) error {
		// An intent always has its value, and the lost value of another entry must not keep e.
		cur, err := liveEntry(keys.Run(ctx, paxos.Request{Kind: paxos.Get, Key: locked, WithoutValue: true}))
		if !cur.IsIntent() {
			return err
		}
		in, err := intentOf(locked, cur)
		if err == nil && in.record == committed {
			_, err = in.resolve(ctx, keys, true)
		}
		return err
	})
	if err == nil {
		_, err = record{key, e.Rev}.decide(ctx, keys)
	}
	return err
}
