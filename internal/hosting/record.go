package hosting

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/sleep"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// The record of an entity is a mutable key, which package entitykey defines. Every change is a swap, so the claim of an
// instance fences all earlier ones. docs/entities.md has the safety argument.

const (
	// minRetryDelay and maxRetryDelay bound the delay before a store operation is repeated, before jitter.
	minRetryDelay, maxRetryDelay = 10 * time.Millisecond, 500 * time.Millisecond
)

// errEnded is the error of a save after the end of its instance.
var errEnded = fmt.Errorf("%w: the instance has ended", status.ErrErased)

// owner identifies a tenure.
type owner = entitykey.Owner

// ownedError is the result of a claim while the record has another live owner.
type ownedError struct{ owner }

func (e ownedError) Error() string { return fmt.Sprint("the entity runs on ", e.Pid.Node) }

// keys is the part of the store that records use. Tests wrap it to lose replies.
type keys interface {
	get(ctx context.Context, key etf.Term) (bucket.Answer, error)
	put(ctx context.Context, key, value etf.Term) (bucket.Answer, error)
	// swap deletes the key if value is nil.
	swap(ctx context.Context, key etf.Term, rev paxos.Rev, value etf.Term) (bucket.Answer, error)
	// replica is Bucket.Replica.
	replica(key etf.Term) *paxos.Entry
}

// bucketKeys uses a bucket directly, because the Go API would decode every state.
type bucketKeys struct{ bucket *bucket.Bucket }

func (k bucketKeys) get(ctx context.Context, key etf.Term) (bucket.Answer, error) {
	return bucket.Read(ctx, k.bucket, bucket.Query{Key: key})
}

// put fails while the cluster refuses swaps, because the record could be neither saved nor released.
func (k bucketKeys) put(ctx context.Context, key, value etf.Term) (bucket.Answer, error) {
	if err := k.bucket.Store().RequireSwaps(ctx, driver.Retry); err != nil {
		return bucket.Answer{}, err
	}
	q := bucket.Query{Key: key, Value: value}
	q.Mutable()
	return bucket.Propose(ctx, k.bucket, q)
}

func (k bucketKeys) swap(ctx context.Context, key etf.Term, rev paxos.Rev, value etf.Term) (bucket.Answer, error) {
	if value == nil {
		return bucket.Delete(ctx, k.bucket, bucket.Query{Key: key}, rev)
	}
	return bucket.Swap(ctx, k.bucket, bucket.Query{Key: key, Value: value}, rev)
}

func (k bucketKeys) replica(key etf.Term) *paxos.Entry { return k.bucket.Replica(key) }

// records is one tenure's access to the records of its kind.
type records struct {
	// ctx is canceled when the instances of the tenure are killed. Operations are repeated until then.
	ctx       context.Context
	store     keys
	kind      etf.Term
	owner     owner
	singleton bool
	hostKey   func(etf.Pid) etf.Term
	// isLive may report that an owner is live, which saves a read. It may be wrong.
	isLive func(owner) bool
	// inFlight has an element for each claim or release in progress.
	inFlight chan struct{}
	// gone has the owners whose tenure is known to be over.
	gone sync.Map
}

func (rs *records) key(id string) etf.Term { return entitykey.RecordKey(rs.kind, id) }

func (rs *records) open(id string) *record { return &record{records: rs, id: id} }

// throttled calls f when fewer than maxConcurrent other calls are running.
func (rs *records) throttled(f func() error) error {
	select {
	case rs.inFlight <- struct{}{}:
		defer func() { <-rs.inFlight }()
		return f()
	case <-rs.ctx.Done():
		return context.Cause(rs.ctx)
	}
}

// retry repeats an operation until its result is definite, or the tenure is over. uncertain reports that an earlier attempt
// may have taken effect.
func (rs *records) retry(operation func() (bucket.Answer, error)) (a bucket.Answer, uncertain bool, err error) {
	for delay := minRetryDelay; rs.ctx.Err() == nil; delay = min(2*delay, maxRetryDelay) {
		a, err = operation()
		if !isTransient(err) && (err == nil || rs.ctx.Err() == nil) {
			return a, uncertain, err
		}
		uncertain = uncertain || errors.Is(err, status.ErrIndeterminate)
		sleep.Jittered(rs.ctx, delay)
	}
	return bucket.Answer{}, uncertain, fmt.Errorf("%w: the host has lost its key, or has stopped", status.ErrErased)
}

// isTransient reports whether an error passes, or is followed by the end of the tenure.
func isTransient(err error) bool {
	return errors.Is(err, status.ErrIndeterminate) || errors.Is(err, status.ErrBusy) || errors.Is(err, status.ErrNoQuorum) ||
		errors.Is(err, status.ErrClosed)
}

// rejections are the errors of retry that prove that its last attempt has changed nothing.
var rejections = []error{status.ErrChanged, status.ErrNotFound, status.ErrErased, status.ErrTooLarge, status.ErrRefused,
	status.ErrInvalidValue, status.ErrUnknownBucket, term.ErrBadTerm}

func isRejection(err error) bool {
	return slices.ContainsFunc(rejections, func(rejection error) bool { return errors.Is(err, rejection) })
}

func (rs *records) get(key etf.Term) (bucket.Answer, error) {
	a, _, err := rs.retry(func() (bucket.Answer, error) { return rs.store.get(rs.ctx, key) })
	return a, err
}

// holdsKey reports whether an owner's host key exists, by a linearizable read.
func (rs *records) holdsKey(o owner) (bool, error) {
	a, err := rs.get(rs.hostKey(o.Pid))
	if errors.Is(err, status.ErrNotFound) {
		return false, nil
	}
	return err == nil && a.Since().Counter == o.Token, err
}

// mayReplace returns nil if the tenure may take a record from an owner that the caller has just read.
func (rs *records) mayReplace(previous owner) error {
	if rs.singleton {
		// A singleton claims late, perhaps after a successor has come and gone. If it has the lock, no other owner does.
		held, err := rs.holdsKey(rs.owner)
		if err == nil && !held {
			err = fmt.Errorf("%w: the lock of the singleton is lost", status.ErrErased)
		}
		return err
	}
	if _, gone := rs.gone.Load(previous); gone || previous == (owner{}) || previous == rs.owner {
		return nil
	}
	if rs.isLive(previous) {
		return ownedError{previous}
	}
	held, err := rs.holdsKey(previous)
	switch {
	case err != nil:
		return err
	case held:
		return ownedError{previous}
	}
	rs.gone.Store(previous, nil)
	return nil
}

// record is one instance's access to the record of its entity.
type record struct {
	*records
	id string
	// fenced is the reason why no further save may start.
	fenced atomic.Pointer[error]

	// mu is held during store operations. It protects rev, which is zero until the claim, and state.
	mu    sync.Mutex
	rev   paxos.Rev
	state term.Raw
}

// fence makes all later saves fail. The first cause is kept.
func (r *record) fence(cause error) { r.fenced.CompareAndSwap(nil, &cause) }

// failure returns the cause of fence, or nil.
func (r *record) failure() error {
	if cause := r.fenced.Load(); cause != nil {
		return *cause
	}
	return nil
}

// claim makes the tenure the owner, and loads the state. known is a recent entry of the record, or nil.
func (r *record) claim(known *paxos.Entry) error {
	return r.throttled(func() (err error) {
		if known == nil {
			known = r.releasedReplica()
		}
		for {
			known, err = r.tryClaim(known)
			if !errors.Is(err, status.ErrChanged) && !errors.Is(err, status.ErrNotFound) {
				return err
			}
		}
	})
}

// releasedReplica returns this node's replica of the record if it has no owner, which saves the claim a put. The swap
// fails if the replica is outdated. One with an owner is ignored, because no swap would check it.
func (r *record) releasedReplica() *paxos.Entry {
	e := r.store.replica(r.key(r.id))
	if e == nil {
		return nil
	}
	value, err := entitykey.ParseRecord(term.Raw(e.Value))
	if err != nil || value.Owner != (owner{}) {
		return nil
	}
	return e
}

// tryClaim returns the current entry with ErrChanged.
func (r *record) tryClaim(known *paxos.Entry) (current *paxos.Entry, err error) {
	var a bucket.Answer
	if known == nil {
		a, _, err = r.retry(func() (bucket.Answer, error) {
			return r.store.put(r.ctx, r.key(r.id), entitykey.RecordValue(r.owner.Term(), nil))
		})
		if err != nil {
			return nil, err
		}
		known = &a.Entry
	}
	previous, err := entitykey.ParseRecord(term.Raw(known.Value))
	if err == nil {
		err = r.mayReplace(previous.Owner)
	}
	if err == nil && !a.Created {
		a, _, err = r.swap(known.Rev, entitykey.RecordValue(r.owner.Term(), previous.State))
	}
	switch {
	case err == nil:
		r.rev, r.state = a.Rev, previous.State
	case errors.Is(err, status.ErrChanged):
		current = &a.Entry
	}
	return current, err
}

func (r *record) swap(rev paxos.Rev, value etf.Term) (a bucket.Answer, uncertain bool, err error) {
	return r.retry(func() (bucket.Answer, error) { return r.store.swap(r.ctx, r.key(r.id), rev, value) })
}

// ready returns nil if the record may be used, and claims that of a singleton. It is called with mu held.
func (r *record) ready() error {
	err := r.failure()
	if err == nil && r.rev.IsZero() {
		err = r.claim(nil)
	}
	return err
}

func (r *record) load() (term.Raw, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.ready(); err != nil {
		return nil, err
	}
	return r.state, nil
}

// save replaces the state, or removes it if state is nil. It repeats an indeterminate swap with the same rev. If the record
// then has this owner and this state, the first swap has taken effect.
func (r *record) save(state term.Raw) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.ready(); err != nil {
		return err
	}
	a, uncertain, err := r.swap(r.rev, entitykey.RecordValue(r.owner.Term(), state))
	if uncertain && errors.Is(err, status.ErrChanged) {
		current, parseErr := entitykey.ParseRecord(term.Raw(a.Value))
		if parseErr == nil && current.Owner == r.owner && bytes.Equal(current.State, state) {
			err = nil
		}
	}
	switch {
	case err == nil:
		r.rev, r.state = a.Rev, state
	case uncertain, !isRejection(err):
		err = status.Indeterminate(err)
	}
	return err
}

// release replaces the owner of a record that the instance has claimed. It waits for a save in progress.
func (r *record) release(to etf.Atom) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.rev.IsZero() {
		_ = r.throttled(func() error { return r.replaceOwner(to, r.rev, r.state) }) // see replaceOwner
	}
}

// disown releases a record that names the tenure although the entity is absent, as after a restore.
func (r *record) disown(to etf.Atom) {
	_ = r.throttled(func() error { // see replaceOwner
		a, err := r.get(r.key(r.id))
		if err != nil {
			return err
		}
		current, err := entitykey.ParseRecord(term.Raw(a.Value))
		if err != nil || current.Owner != r.owner {
			return err
		}
		return r.replaceOwner(to, a.Rev, current.State)
	})
}

// replaceOwner swaps the owner, and deletes an idle record without state. It keeps a state that an operator has restored.
// After an error the record has another owner, is freed with the host key, or is disowned by its next request.
func (r *record) replaceOwner(to etf.Atom, rev paxos.Rev, state term.Raw) error {
	for {
		value := entitykey.RecordValue(to, state)
		if to == entitykey.Idle && state == nil {
			value = nil
		}
		a, _, err := r.swap(rev, value)
		if !errors.Is(err, status.ErrChanged) {
			return err
		}
		current, err := entitykey.ParseRecord(term.Raw(a.Value))
		if err != nil || current.Owner != r.owner {
			return err
		}
		rev, state = a.Rev, current.State
	}
}
