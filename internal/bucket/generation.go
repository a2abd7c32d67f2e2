package bucket

import (
	"context"
	"errors"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// A bucket can be emptied if everything in it is tied to one entry, its generation, which is a key
// of the store's own. Empty ends that entry, and the members erase what was tied to it, as with any
// other tie. With many keys that takes a while. So whoever finds an entry looks whether its
// generation goes on, and if not, erases the entry and looks again. Hence nobody finds anything of a
// generation after its end, whatever the members know of that.

// kind says whether a bucket can be emptied.
type kind = int32

const (
	// permanent: an entry without ties never changes.
	permanent kind = iota
	// undecided: it is up to the cluster, which decides it once.
	undecided
	emptiable
)

// ownPrefix begins the keys of the store's own bucket. Its name is empty, so nobody can start it.
const ownPrefix = "\x00"

// OwnKey is a key of the store's own: what it is, of which bucket and, if there are several, which one.
func OwnKey(what etf.Atom, names ...string) etf.Term {
	key := etf.Tuple{what}
	for _, n := range names {
		key = append(key, []byte(n))
	}
	return key
}

// The keys of a bucket that can be emptied: the first says that it is one.
const (
	Emptiable  = etf.Atom("emptiable")
	generation = etf.Atom("generation")
)

func (b *Bucket) ownKey(what etf.Atom) paxos.Key {
	canonical, err := term.Key(OwnKey(what, b.name))
	if err != nil {
		panic(err) // there are only names in it
	}
	return makeKey("", canonical)
}

// Declaration is what a node says about a bucket, before the bucket opens.
type Declaration struct {
	// Unused is set if the bucket should be one that can be emptied. It says whether nothing was put
	// into it so far: what is tied to nothing stays.
	Unused func(context.Context, *Bucket) (bool, error)
	// Join is called before the first put on this node into a bucket that can be emptied; it may be
	// nil.
	Join func(context.Context, *Bucket) error
}

// Declare lets the cluster decide whether a bucket can be emptied. The first put decides it for ever.
func (s *Store) Declare(name string, d Declaration) *Bucket {
	b := s.bucketNamed(name)
	b.declaration.Store(&d)
	b.starts.Add(1)
	b.stopped.Store(false)
	b.kind.Store(undecided)
	return b
}

// Starts is how often the bucket was declared on this node.
func (b *Bucket) Starts() uint64 { return b.starts.Load() }

// MarkStopped records that the bucket was stopped in order: it does not count as one of this node any more.
func (b *Bucket) MarkStopped() {
	b.stopped.Store(true)
	b.cache.SetCluster(0)
	b.cancelCallsIfGone()
	b.store.NotifyChange()
}

// Own is the bucket of the store's own keys. It has no name, and no actors.
func (s *Store) Own() *Bucket { return s.own }

// Decide has the cluster decide whether the bucket can be emptied, unless it has, and returns that.
func (b *Bucket) Decide(ctx context.Context) (bool, error) { return b.decide(ctx, driver.Retry, true) }

// decide is Decide, except that a node which does not use the bucket, and said nothing of it, leaves that
// to others.
func (b *Bucket) decide(ctx context.Context, p driver.WithoutQuorum, uses bool) (bool, error) {
	if k := b.kind.Load(); k != undecided {
		return k == emptiable, nil
	}
	if p != driver.Retry && !b.store.Serves() {
		return false, status.ErrNoQuorum
	}
	d, cluster := b.declaration.Load(), b.store.clusterID()
	tie := paxos.Tie{Kind: paxos.TieKey, Subject: string(b.ownKey(Emptiable))}
	known, err := b.store.own.run(ctx, paxos.Request{Kind: paxos.Get, Key: paxos.Key(tie.Subject)}, p)
	if err != nil {
		return false, err
	}
	e := known.Entry
	if known.Kind != paxos.Found {
		if !uses && d.Unused == nil {
			return false, nil
		}
		yes := false
		if d.Unused != nil {
			if yes, err = d.Unused(ctx, b); err != nil {
				return false, err
			}
		}
		if e, err = b.store.own.putInternal(ctx, paxos.Request{Kind: paxos.Put, Key: paxos.Key(tie.Subject), Value: encodeBool(yes)}, p); err != nil {
			return false, err
		}
	}
	tie.Rev = e.Rev
	b.kindTie.Store(&tie)
	k := permanent
	if e.Value == encodeBool(true) {
		k = emptiable
		if d.Join != nil {
			if err := d.Join(ctx, b); err != nil {
				return false, err
			}
		}
	}
	if b.declaration.Load() == d && b.store.clusterID() == cluster { // another cluster may know nothing of it
		b.kind.Store(k)
	}
	return k == emptiable, nil
}

// encodeBool is false or true, encoded.
func encodeBool(yes bool) paxos.Value {
	b, _ := term.Encode(yes) // both have a form
	return paxos.Value(b)
}

func (s *Store) clusterID() paxos.ClusterID {
	if cfg, _, _ := s.Membership(); cfg != nil {
		return cfg.Cluster
	}
	return 0
}

// putInternal puts a key of the store's own, and returns its entry. If it cannot, the key that it is for
// was not touched, so the outcome is never indeterminate.
func (b *Bucket) putInternal(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (*paxos.Entry, error) {
	for {
		found, err := b.run(ctx, r, p)
		switch {
		case err == nil && found.Kind == paxos.Found && !found.Replaced:
			return found.Entry, nil
		case err == nil:
		case ctx.Err() != nil, errors.Is(err, status.ErrNoQuorum), !errors.Is(err, status.ErrIndeterminate), b.store.Err() != nil:
			return nil, b.store.withoutIndeterminate(err)
		}
	}
}

// generationTie is the tie to the current generation, which begins with the first put after an end.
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
	// Only what is tied to something can be given up.
	e, err := b.store.own.putInternal(ctx, paxos.Request{Kind: paxos.Put, Key: paxos.Key(tie.Subject), Value: encodeBool(true),
		Ties: []paxos.Tie{*b.kindTie.Load()}}, p)
	if err == nil {
		tie.Rev = e.Rev
	}
	return tie, err
}

// generationOf is the tie of an entry to its generation, if it has one.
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

// IsGeneration says whether a tie is that of an entry to the generation of its bucket.
func IsGeneration(tie paxos.Tie) bool {
	return tie.Kind == paxos.TieKey && strings.HasPrefix(tie.Subject, ownPrefix)
}

// putEmptiable puts into a bucket that can be emptied, or may be. The generation is read after the caller
// began, so an Empty that ended before is not forgotten. One that ends later may take the new entry,
// too.
func (b *Bucket) putEmptiable(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (paxos.Result, error) {
	if e, final := b.Known(r.Key); final && len(r.Ties) == 0 {
		return paxos.Result{Kind: paxos.Found, Entry: e}, nil // even without a quorum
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
		if err != nil || found.Mine || found.Kind != paxos.Found {
			return found, err
		}
		if erased, err := b.eraseIfEmptied(ctx, r.Key, found.Entry, p); err != nil || !erased {
			return found, err
		}
	}
}

// getEmptiable reads a key of such a bucket.
func (b *Bucket) getEmptiable(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (paxos.Result, error) {
	for {
		found, err := b.run(ctx, r, p)
		if err != nil {
			return found, err
		}
		if erased, err := b.eraseIfEmptied(ctx, r.Key, found.Entry, p); err != nil || !erased {
			return found, err
		}
	}
}

// eraseIfEmptied says whether the generation of an entry has ended, and then erases the entry.
func (b *Bucket) eraseIfEmptied(ctx context.Context, key paxos.Key, e *paxos.Entry, p driver.WithoutQuorum) (bool, error) {
	tie, tied := generationOf(e)
	if !tied {
		return false, nil
	}
	now, err := b.store.own.run(ctx, paxos.Request{Kind: paxos.Get, Key: paxos.Key(tie.Subject)}, p)
	if err != nil || now.Kind == paxos.Found && now.Entry.Rev == tie.Rev {
		return false, err
	}
	_, err = b.run(ctx, paxos.Request{Kind: paxos.Release, Key: key, Rev: e.Rev}, p)
	return true, b.store.withoutIndeterminate(err) // the entry was already over for every caller
}
