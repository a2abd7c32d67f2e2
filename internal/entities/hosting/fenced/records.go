package fenced

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// minRetryDelay and maxRetryDelay bound the delay before a store operation is repeated, before
	// jitter.
	minRetryDelay, maxRetryDelay = 10 * time.Millisecond, 500 * time.Millisecond
)

// OwnedError is the result of a claim while the record has another live owner.
type OwnedError struct{ Owner entitykey.Owner }

func (e OwnedError) Error() string { return fmt.Sprint("the entity runs on ", e.Owner.Pid.Node) }

// VersionError is the result of a claim if newer code has saved the state.
type VersionError struct{ Stored, own uint64 }

func (e VersionError) Error() string {
	return fmt.Sprintf("the state has version %d, and this host version %d; start a host with version %[1]d or higher", e.Stored, e.own)
}

// Mandate describes the time for which a host holds its key.
type Mandate struct {
	Kind      etf.Term
	Owner     entitykey.Owner
	Singleton bool
	Remember  bool
	// Version is that of the host's code.
	Version uint64
	// HostKey returns the key that the host with a pid holds.
	HostKey func(etf.Pid) etf.Term
	// IsLive may report that an owner is live, which saves a read. It may be wrong.
	IsLive func(entitykey.Owner) bool
}

// Records is one mandate's access to the records of its kind.
type Records struct {
	// ctx is canceled when the instances of the mandate are killed. Operations are repeated until
	// then.
	ctx     context.Context
	store   keys
	mandate Mandate
	// inFlight has an element for each claim or release in progress.
	inFlight chan struct{}
	// inBackground runs a function for which the caller need not wait.
	inBackground func(func())
	// gone has the owners whose mandate is known to be over.
	gone sync.Map
}

// NewRecords returns the records of a mandate that ends with ctx. maxConcurrent limits the claims
// and releases in progress. inBackground runs the deletes of obsolete hints.
func NewRecords(ctx context.Context, b *bucket.Bucket, t Mandate, maxConcurrent int, inBackground func(func())) *Records {
	return &Records{ctx: ctx, store: bucketKeys{b}, mandate: t,
		inFlight: make(chan struct{}, maxConcurrent), inBackground: inBackground}
}

func (rs *Records) key(id string) etf.Term { return entitykey.RecordKey(rs.mandate.Kind, id) }

// Open returns the record of an entity for a new instance, without a store operation.
func (rs *Records) Open(id string) *Record { return &Record{records: rs, id: id} }

// throttled calls f when fewer than maxConcurrent other calls are running.
func (rs *Records) throttled(f func() error) error {
	select {
	case rs.inFlight <- struct{}{}:
		defer func() { <-rs.inFlight }()
		return f()
	case <-rs.ctx.Done():
		return context.Cause(rs.ctx)
	}
}

// retry repeats an operation until its result is definite, or the mandate is over. uncertain
// reports that an earlier attempt may have taken effect.
func (rs *Records) retry(operation func() (bucket.Answer, error)) (a bucket.Answer, uncertain bool, err error) {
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

// isTransient reports whether an error passes, or is followed by the end of the mandate.
func isTransient(err error) bool {
	return errors.Is(err, status.ErrIndeterminate) || errors.Is(err, status.ErrBusy) || errors.Is(err, status.ErrNoQuorum) ||
		errors.Is(err, status.ErrClosed)
}

// rejections are the errors of retry that prove that its last attempt has changed nothing.
var rejections = []error{status.ErrChanged, status.ErrNotFound, status.ErrErased, status.ErrTooLarge, status.ErrFull, status.ErrRefused,
	status.ErrDamaged, status.ErrInvalidValue, status.ErrUnknownBucket, term.ErrBadTerm}

func isRejection(err error) bool {
	return slices.ContainsFunc(rejections, func(rejection error) bool { return errors.Is(err, rejection) })
}

func (rs *Records) get(key etf.Term) (bucket.Answer, error) {
	a, _, err := rs.retry(func() (bucket.Answer, error) { return rs.store.get(rs.ctx, key) })
	return a, err
}

func (rs *Records) put(key, value etf.Term) (bucket.Answer, error) {
	a, _, err := rs.retry(func() (bucket.Answer, error) { return rs.store.put(rs.ctx, key, value) })
	return a, err
}

// overwrite gives a key a value and a new rev, whether or not it exists.
func (rs *Records) overwrite(key, value etf.Term) (paxos.Rev, error) {
	for known := rs.store.replica(rs.ctx, key); ; known = nil {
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
func (rs *Records) holdsKey(o entitykey.Owner) (bool, error) {
	a, err := rs.get(rs.mandate.HostKey(o.Pid))
	if errors.Is(err, status.ErrNotFound) {
		return false, nil
	}
	return err == nil && a.Since().Counter == o.Token, err
}

// mayReplace returns nil if the mandate may take a record from an owner that the caller has just
// read.
func (rs *Records) mayReplace(previous entitykey.Owner) error {
	if rs.mandate.Singleton {
		// A singleton claims late, perhaps after a successor has come and gone. If it has the lock,
		// no other owner does.
		held, err := rs.holdsKey(rs.mandate.Owner)
		if err == nil && !held {
			err = fmt.Errorf("%w: the lock of the singleton is lost", status.ErrErased)
		}
		return err
	}
	if _, gone := rs.gone.Load(previous); gone || previous == (entitykey.Owner{}) || previous == rs.mandate.Owner {
		return nil
	}
	if rs.mandate.IsLive(previous) {
		return OwnedError{previous}
	}
	held, err := rs.holdsKey(previous)
	switch {
	case err != nil:
		return err
	case held:
		return OwnedError{previous}
	}
	rs.gone.Store(previous, nil)
	return nil
}
