package bucket

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Read returns the chosen value of q.Key, or ErrNotFound. It blocks until then, or until ctx is done.
func Read(ctx context.Context, b *Bucket, q Query) (Answer, error) {
	a, key, bytes, err := readFromMemory(b, &q)
	if err != nil || key == "" {
		return a, err
	}
	var read PendingRead
	read.submit(ctx, b, key, bytes, q.Policy)
	return read.Wait(ctx)
}

// PendingRead is a read between BeginRead and Wait.
type PendingRead struct {
	// answer and err are the result if op has not begun.
	answer Answer
	err    error

	admission driver.Admission
	op        operation
}

// BeginRead is the first half of Read, for an actor. It admits the read without blocking, so that a rejected or cached
// read costs no goroutine. The caller must call Wait once.
func BeginRead(ctx context.Context, b *Bucket, q Query) *PendingRead {
	a, key, bytes, err := readFromMemory(b, &q)
	read := &PendingRead{answer: a, err: err}
	if err == nil && key != "" {
		read.submit(ctx, b, key, bytes, q.Policy)
	}
	return read
}

// submit admits a read that needs a quorum, and begins its operation.
func (r *PendingRead) submit(ctx context.Context, b *Bucket, key paxos.Key, bytes int, p driver.WithoutQuorum) {
	if r.admission, r.err = b.Store().Admit(&b.Store().Stats.GetTime, bytes); r.err == nil {
		r.op = b.begin(ctx, &paxos.Request{Kind: paxos.Get, Key: key}, p)
	}
}

// Done reports whether the read was rejected or answered from memory, so that Wait does not block.
func (r *PendingRead) Done() bool { return !r.op.begun() }

// Wait returns the result of the read. ctx is the context that BeginRead was given.
func (r *PendingRead) Wait(ctx context.Context) (Answer, error) {
	if r.Done() {
		return r.answer, r.err
	}
	defer r.admission.End()
	return Outcome(r.op.wait(ctx))
}

// readFromMemory serves a read locally if this node knows a final entry, or any entry for a stale read. Otherwise it
// returns the encoded key and an estimate of the result's size in bytes, based on the cached entry.
func readFromMemory(b *Bucket, q *Query) (a Answer, key paxos.Key, bytes int, err error) {
	stats := &b.Store().Stats
	stats.Gets.Add(1)
	e, final, key, err := b.CachedTerm(q.Key)
	if err == nil && !final && (e == nil || q.Stale) { // a cached tied entry needs a quorum read anyway
		e, final = b.Known(key)
	}
	if err != nil || !final && (e == nil || !q.Stale) {
		return a, key, len(key) + e.Weight(), err
	}
	stats.GetsKnown.Add(1)
	return Answer{Entry: *e, Stale: !final}, "", 0, nil
}
