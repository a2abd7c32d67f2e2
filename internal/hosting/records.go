package hosting

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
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

const (
	// minRetryDelay and maxRetryDelay bound the delay before a store operation is repeated, before
	// jitter.
	minRetryDelay, maxRetryDelay = 10 * time.Millisecond, 500 * time.Millisecond
)

// errEnded is the error of a save after the end of its instance.
var errEnded = fmt.Errorf("%w: the instance has ended", status.ErrErased)

// owner identifies a tenure.
type owner = entitykey.Owner

// ownedError is the result of a claim while the record has another live owner.
type ownedError struct{ owner }

func (e ownedError) Error() string { return fmt.Sprint("the entity runs on ", e.Pid.Node) }

// versionError is the result of a claim if newer code has saved the state.
type versionError struct{ stored, own uint64 }

func (e versionError) Error() string {
	return fmt.Sprintf("the state has version %d, and this host version %d; start a host with version %[1]d or higher", e.stored, e.own)
}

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

// put fails while the cluster refuses swaps, because the record could be neither saved nor
// released.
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
	// ctx is canceled when the instances of the tenure are killed. Operations are repeated until
	// then.
	ctx       context.Context
	store     keys
	kind      etf.Term
	owner     owner
	singleton bool
	remember  bool
	version   uint64
	hostKey   func(etf.Pid) etf.Term
	// isLive may report that an owner is live, which saves a read. It may be wrong.
	isLive func(owner) bool
	// inFlight has an element for each claim or release in progress.
	inFlight chan struct{}
	// inBackground runs a function for which the caller need not wait.
	inBackground func(func())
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

// retry repeats an operation until its result is definite, or the tenure is over. uncertain reports
// that an earlier attempt may have taken effect.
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

func (rs *records) put(key, value etf.Term) (bucket.Answer, error) {
	a, _, err := rs.retry(func() (bucket.Answer, error) { return rs.store.put(rs.ctx, key, value) })
	return a, err
}

// overwrite gives a key a value and a new rev, whether or not it exists.
func (rs *records) overwrite(key, value etf.Term) (paxos.Rev, error) {
	for known := rs.store.replica(key); ; known = nil {
		if known == nil {
			a, err := rs.put(key, value)
			if err != nil || a.Created {
				return a.Rev, err
			}
			known = &a.Entry
		}
		a, _, err := rs.retry(func() (bucket.Answer, error) { return rs.store.swap(rs.ctx, key, known.Rev, value) })
		if !isConflict(err) {
			return a.Rev, err
		}
	}
}

// isConflict reports whether a swap has failed because its rev is outdated.
func isConflict(err error) bool {
	return errors.Is(err, status.ErrChanged) || errors.Is(err, status.ErrNotFound)
}

// holdsKey reports whether an owner's host key exists, by a linearizable read.
func (rs *records) holdsKey(o owner) (bool, error) {
	a, err := rs.get(rs.hostKey(o.Pid))
	if errors.Is(err, status.ErrNotFound) {
		return false, nil
	}
	return err == nil && a.Since().Counter == o.Token, err
}

// mayReplace returns nil if the tenure may take a record from an owner that the caller has just
// read.
func (rs *records) mayReplace(previous owner) error {
	if rs.singleton {
		// A singleton claims late, perhaps after a successor has come and gone. If it has the lock,
		// no other owner does.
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
