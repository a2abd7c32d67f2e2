package bucket

import (
	"context"
	"errors"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Read returns the chosen value of q.Key, or ErrNotFound. It blocks until then, or until ctx is
// done.
func Read(ctx context.Context, b *Bucket, q Query) (a Answer, err error) {
	var read PendingRead
	read.begin(ctx, b, &q)
	if read.known != nil { // Wait would copy the entry twice
		a.Entry, a.Stale = *read.known, !read.final
		return a, nil
	}
	return read.Wait(ctx)
}

// PendingRead is a read between BeginRead and Wait.
type PendingRead struct {
	// known and err are the result if op has not begun. final reports that known cannot be out of
	// date.
	known *paxos.Entry
	final bool
	err   error

	results   *status.Results
	admission driver.Admission
	op        operation
	// bucket, key and policy are those of op.
	bucket *Bucket
	key    paxos.Key
	policy driver.WithoutQuorum
	// isStale is set if op reads the value of the known entry from the disk.
	isStale bool
}

// BeginRead is the first half of Read, for an actor. It admits the read without blocking, so that a
// rejected or cached read costs no goroutine. The caller must call Wait once.
func BeginRead(ctx context.Context, b *Bucket, q Query) *PendingRead {
	read := new(PendingRead)
	read.begin(ctx, b, &q)
	return read
}

// begin serves a read from memory if that has a final entry, or any entry for a stale read.
// Otherwise it admits the read, with the size of the local entry as an estimate of the result, and
// begins its operation.
func (r *PendingRead) begin(ctx context.Context, b *Bucket, q *Query) {
	stats := &b.Store().Driver.Stats
	stats.Gets.Add(1)
	r.results = &stats.GetResults
	cached, err := b.lookUp(q.Key)
	key, k := cached.key, knowledge{entry: cached.entry, isFinal: cached.isFinal}
	if err != nil {
		r.err = err
		return
	}
	if !k.isFinal && (q.Stale || k.entry == nil) { // a cached tied entry needs a quorum read anyway
		k = b.knownBeyond(key, k.entry, q.Stale)
	}
	isKnown := k.isFinal || q.Stale && k.entry != nil
	if isKnown && !k.entry.IsStub() {
		r.known, r.final = k.entry, k.isFinal
		stats.GetsKnown.Add(1)
		return
	}
	request := paxos.Request{Kind: paxos.Get, Key: key, WithoutValue: q.WithoutValue, CountsLocalValue: true}
	r.isStale = isKnown && !k.isFinal
	if r.isStale {
		request.Kind, request.Rev = paxos.ReadLocal, k.entry.Rev
	}
	r.bucket, r.key, r.policy = b, key, q.Policy
	size := len(key) + max(k.entry.WholeWeight(), k.stubWeight)
	switch admission, ok := b.Store().Driver.TryAdmitStep(ctx, &stats.GetTime, size); {
	case ok:
		r.admission, r.op = admission, b.begin(ctx, &request, q.Policy)
	case isKnown:
		r.op, r.err = b.queueDiskRead(request, k.entry, q.Policy)
	default:
		r.err = b.Store().Driver.Busy()
	}
}

// Done reports whether the read was rejected or answered from memory, so that Wait does not block.
func (r *PendingRead) Done() bool { return !r.op.begun() }

// Wait returns the result of the read. ctx is the context that BeginRead was given.
func (r *PendingRead) Wait(ctx context.Context) (a Answer, err error) {
	switch {
	case r.err != nil:
		r.results.Count(false)
		return a, r.err
	case r.Done():
		a.Entry, a.Stale = *r.known, !r.final
		return a, nil
	}
	defer r.admission.End()
	if r.isStale {
		a, err = r.awaitStale(ctx)
	} else {
		a, err = Outcome(r.bucket.awaitGet(ctx, r.op, r.key, r.policy))
	}
	r.results.Count(err == nil || errors.Is(err, status.ErrNotFound))
	return a, err
}

// awaitStale returns the result of a stale read from the disk. If the disk no longer has the value,
// the read continues as an ordinary one.
func (r *PendingRead) awaitStale(ctx context.Context) (Answer, error) {
	result, err := r.bucket.awaitGet(ctx, r.op, r.key, r.policy)
	switch {
	case err != nil:
		return Answer{}, err
	case result.Kind == paxos.Found:
		return Answer{Entry: *result.Entry, Stale: true}, nil
	}
	return Outcome(r.bucket.Run(ctx, paxos.Request{Kind: paxos.Get, Key: r.key}, r.policy))
}

// awaitGet returns the result of a get that has begun.
func (b *Bucket) awaitGet(ctx context.Context, op operation, key paxos.Key, p driver.WithoutQuorum) (paxos.Result, error) {
	result, err := op.wait(ctx)
	if result.Entry.IsIntent() {
		return b.pass(ctx, paxos.Request{Kind: paxos.Get, Key: key}, p, result)
	}
	return result, err
}

// HeldBy returns the first rev of a key's tenure if the key is tied to a process, and otherwise
// zero.
func HeldBy(ctx context.Context, b *Bucket, key paxos.Key, holder etf.Pid, p driver.WithoutQuorum) (paxos.Rev, error) {
	tie, err := TieToPID(holder)
	if err != nil {
		return paxos.Rev{}, err
	}
	r, err := b.Run(ctx, paxos.Request{Kind: paxos.Get, Key: key, WithoutValue: true}, p)
	if err != nil || r.Kind != paxos.Found || !slices.Contains(r.Entry.Ties, tie) {
		return paxos.Rev{}, err
	}
	return r.Entry.Since(), nil
}
