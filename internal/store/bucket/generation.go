package bucket

import (
	"context"
	"errors"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket/roster"
	"github.com/paxoskv/paxoskv/term"
)

// Every entry of an emptiable bucket is tied to one internal entry, the bucket's generation. Empty
// releases that entry, and the members erase its dependents as for any other tie. With many keys
// that takes time, so every put or get that finds an entry also checks that its generation is
// current. If it is not, the request erases the entry and retries. No request therefore returns an
// entry of an ended generation, however far the members have got.

// kind records whether a bucket is emptiable.
type kind = int32

const (
	// permanent: an entry without ties never changes.
	permanent kind = iota
	// undecided: this node does not know the cluster's decision yet.
	undecided
	emptiable
)

// ownPrefix begins every internal key. The internal bucket has the empty name, so users cannot
// start it.
const ownPrefix = "\x00"

func isInternal(key paxos.Key) bool { return strings.HasPrefix(string(key), ownPrefix) }

// OwnKey returns an internal key: a tuple of its type, the bucket name and any further names.
func OwnKey(what etf.Atom, names ...string) etf.Term {
	key := etf.Tuple{what}
	for _, n := range names {
		key = append(key, []byte(n))
	}
	return key
}

// The types of the internal keys that record a bucket's kind and its current generation.
const (
	Emptiable  = etf.Atom(roster.Kind)
	generation = etf.Atom(roster.Generation)
)

func (b *Bucket) ownKey(what etf.Atom, names ...string) paxos.Key {
	canonical, err := term.Key(OwnKey(what, append([]string{b.name}, names...)...))
	if err != nil {
		panic(err) // an atom and a binary always encode
	}
	return makeKey("", canonical)
}

// Declaration is how this node wants a bucket to behave. It is set before the bucket opens.
type Declaration struct {
	// Unused is set if the bucket should be emptiable. It reports whether the bucket has no keys;
	// only then can it become emptiable, because permanent keys are never erased.
	Unused func(context.Context, *Bucket) (bool, error)
	// Join, if set, is called before this node's first write to an emptiable bucket.
	Join func(context.Context) error
}

// declare records a start of a bucket, and makes its kind subject to the cluster's decision. The
// first put decides it permanently. The default bucket is always permanent.
func (b *Bucket) declare(d *Declaration) {
	b.starting.Lock()
	defer b.starting.Unlock()
	b.kindMu.Lock()
	b.declaration.Store(d)
	b.resetKind()
	b.kindMu.Unlock()
	b.stopped.Store(false) // only now, so that no write relies on the previous run's registration
	b.store.Driver.NotifyChange()
}

// resetKind makes a declared bucket undecided, and invalidates the calls of decide in flight. The
// caller holds kindMu.
func (b *Bucket) resetKind() {
	if b.declaration.Load() != nil && b.name != DefaultBucket {
		b.kindResets++
		b.kind.Store(undecided)
	}
}

// MarkStopped records that the bucket was stopped cleanly. It clears the cache, and cancels the
// calls in flight, the watches and the holders.
func (b *Bucket) MarkStopped() {
	b.stopped.Store(true)
	b.cache.SetCluster(0)
	b.cancelCallsIfGone()
	b.store.Driver.NotifyChange()
}

// Own returns the bucket of the internal keys. It has no name and no actors.
func (s *Store) Own() *Bucket { return s.own }

// Decide reports whether the bucket is emptiable. If the cluster has not decided that yet, Decide
// proposes the kind that was declared.
func (b *Bucket) Decide(ctx context.Context) (bool, error) { return b.decide(ctx, driver.Retry, true) }

// IsEmptiable is Decide for a caller that does not write: it proposes nothing unless this node has
// declared the bucket emptiable.
func (b *Bucket) IsEmptiable(ctx context.Context) (bool, error) {
	return b.decide(ctx, driver.Retry, false)
}

// decide implements Decide. If uses is false and this node did not declare the bucket emptiable, it
// proposes nothing. A decision is valid only for one run and one cluster, so decide starts again
// if either changes meanwhile.
func (b *Bucket) decide(ctx context.Context, p driver.WithoutQuorum, uses bool) (bool, error) {
	for {
		if k := b.kind.Load(); k != undecided {
			return k == emptiable, nil
		}
		b.kindMu.Lock()
		d, resets := b.declaration.Load(), b.kindResets
		b.kindMu.Unlock()
		k, tie, err := b.agreeOnKind(ctx, d, p, uses)
		if b.recordKind(k, tie, resets) {
			return k == emptiable, err
		}
	}
}

// recordKind stores a result of agreeOnKind. It reports false if resetKind has invalidated that.
func (b *Bucket) recordKind(k kind, tie *paxos.Tie, resets uint64) bool {
	b.kindMu.Lock()
	defer b.kindMu.Unlock()
	if b.kindResets != resets {
		return false
	}
	if k != undecided {
		b.kindTie.Store(tie)
		b.kind.Store(k)
	}
	return true
}

// agreeOnKind is one attempt of decide. It returns the kind, and the tie to the key that records
// it.
func (b *Bucket) agreeOnKind(ctx context.Context, d *Declaration, p driver.WithoutQuorum, uses bool) (kind, *paxos.Tie, error) {
	if p != driver.Retry && !b.store.Driver.Serves() {
		return undecided, nil, status.ErrNoQuorum
	}
	tie := paxos.Tie{Kind: paxos.TieKey, Subject: string(b.ownKey(Emptiable))}
	known, err := b.store.own.run(ctx, paxos.Request{Kind: paxos.Get, Key: paxos.Key(tie.Subject)}, p)
	if err != nil {
		return undecided, nil, err
	}
	e := known.Entry
	if known.Kind != paxos.Found {
		if !uses && d.Unused == nil {
			return undecided, nil, nil
		}
		yes := false
		if d.Unused != nil {
			if yes, err = d.Unused(ctx, b); err != nil {
				return undecided, nil, err
			}
		}
		if e, err = b.store.own.putInternal(ctx, paxos.Request{Kind: paxos.Put, Key: paxos.Key(tie.Subject), Value: encodeBool(yes)}, p); err != nil {
			return undecided, nil, err
		}
	}
	tie.Rev = e.Rev
	if e.Value != encodeBool(true) {
		return permanent, &tie, nil
	}
	if d.Join != nil {
		if err := d.Join(ctx); err != nil {
			return undecided, nil, err
		}
	}
	return emptiable, &tie, nil
}

func encodeBool(yes bool) paxos.Value {
	b, _ := term.Encode(yes) // both have a form
	return paxos.Value(b)
}

// putInternal puts an internal key and returns its entry, retrying after an indeterminate outcome.
// Its error is never ErrIndeterminate, because the caller's own key has not been touched yet.
func (b *Bucket) putInternal(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (*paxos.Entry, error) {
	for {
		found, err := b.run(ctx, r, p)
		switch {
		case err == nil && found.Kind == paxos.Found && !found.Replaced:
			return found.Entry, nil
		case err == nil:
		case ctx.Err() != nil, errors.Is(err, status.ErrNoQuorum), !errors.Is(err, status.ErrIndeterminate), b.store.Driver.Err() != nil:
			return nil, b.store.WithoutIndeterminate(err)
		}
	}
}

// generationTie returns the tie to the current generation, and starts a generation if there is
// none.
func (b *Bucket) generationTie(ctx context.Context, p driver.WithoutQuorum) (tie paxos.Tie, err error) {
	tie = paxos.Tie{Kind: paxos.TieKey, Subject: string(b.ownKey(generation))}
	found, err := b.store.own.run(ctx, paxos.Request{Kind: paxos.Get, Key: paxos.Key(tie.Subject)}, p)
	switch {
	case err != nil:
		return tie, err
	case found.Kind == paxos.Found:
		tie.Rev = found.Entry.Rev
		return tie, nil
	}
	// The generation needs a tie of its own, because a permanent entry cannot be released.
	e, err := b.store.own.putInternal(ctx, paxos.Request{Kind: paxos.Put, Key: paxos.Key(tie.Subject), Value: encodeBool(true),
		Ties: []paxos.Tie{*b.kindTie.Load()}}, p)
	if err == nil {
		tie.Rev = e.Rev
	}
	return tie, err
}

// generationOf returns the tie of an entry to its generation, if it has one.
func generationOf(e *paxos.Entry) (paxos.Tie, bool) {
	if e.Live() {
		for _, tie := range e.Ties {
			if IsGeneration(tie) {
				return tie, true
			}
		}
	}
	return paxos.Tie{}, false
}

// IsGeneration reports whether a tie binds an entry to the generation of its bucket.
func IsGeneration(tie paxos.Tie) bool {
	return tie.Kind == paxos.TieKey && isInternal(paxos.Key(tie.Subject))
}

// putEmptiable runs a put in a bucket that is or may be emptiable. It reads the generation after
// the call began, so it observes every Empty that completed earlier. A concurrent Empty may erase
// the new entry too.
func (b *Bucket) putEmptiable(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (paxos.Result, error) {
	if k := b.known(r.Key, false); k.isFinal && len(r.Ties) == 0 { // even without a quorum
		if !k.entry.IsStub() {
			return paxos.Result{Kind: paxos.Found, Entry: k.entry}, nil
		}
		read, err := b.run(ctx, paxos.Request{Kind: paxos.ReadLocal, Key: r.Key, Rev: k.entry.Rev}, p)
		if err != nil || read.Kind == paxos.Found {
			return read, err
		}
	}
	if canEmpty, err := b.decide(ctx, p, true); err != nil {
		return paxos.Result{}, err
	} else if !canEmpty {
		return b.run(ctx, r, p)
	}
	ties := r.Ties
	for {
		tie, err := b.generationTie(ctx, p)
		if err != nil {
			return paxos.Result{}, err
		}
		r.Ties = append(ties[:len(ties):len(ties)], tie)
		found, err := b.run(ctx, r, p)
		if found.Mine {
			return found, err
		}
		if isCurrent, err := b.checkGeneration(ctx, r.Key, found.Entry, err, p); err != nil || isCurrent {
			return found, err
		}
	}
}

// getEmptiable runs a get in a bucket that is or may be emptiable.
func (b *Bucket) getEmptiable(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (paxos.Result, error) {
	for {
		found, err := b.run(ctx, r, p)
		if isCurrent, err := b.checkGeneration(ctx, r.Key, found.Entry, err, p); err != nil || isCurrent {
			return found, err
		}
	}
}

// checkGeneration applies eraseIfEmptied to the entry that an operation has found, or that its
// error reports as lost. Unless it has erased that, it returns true and that error.
func (b *Bucket) checkGeneration(ctx context.Context, key paxos.Key, found *paxos.Entry, failure error,
	p driver.WithoutQuorum) (isCurrent bool, _ error) {
	if failure != nil {
		found = lostEntry(key, failure)
	}
	erased, err := b.eraseIfEmptied(ctx, key, found, p)
	if erased || err != nil {
		return false, err
	}
	return true, failure
}

// eraseIfEmptied erases an entry if its generation has ended, and reports whether it has.
func (b *Bucket) eraseIfEmptied(ctx context.Context, key paxos.Key, e *paxos.Entry, p driver.WithoutQuorum) (bool, error) {
	tie, tied := generationOf(e)
	if !tied {
		return false, nil
	}
	now, err := b.store.own.run(ctx, paxos.Request{Kind: paxos.Get, Key: paxos.Key(tie.Subject)}, p)
	if err != nil || now.Kind == paxos.Found && now.Entry.Rev == tie.Rev {
		return false, err
	}
	_, err = b.run(ctx, paxos.Request{Kind: paxos.Release, Key: key, Rev: e.Since()}, p)
	return true, b.store.WithoutIndeterminate(err) // no caller could see the entry any more
}
