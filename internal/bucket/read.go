package bucket

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
)

// Read returns the chosen value of q.Key, or ErrNotFound. It blocks until then, or until ctx is done.
func Read(ctx context.Context, b *store.Bucket, q store.Query) (store.Answer, error) {
	var read PendingRead
	read.begin(ctx, b, &q)
	return read.Wait(ctx)
}

// PendingRead is a read between BeginRead and Wait.
type PendingRead struct {
	// answer and err are the result if op is nil.
	answer store.Answer
	err    error

	admission store.Admission
	op        *store.Operation
}

// BeginRead is the first half of Read, for an actor. It admits the read without blocking, so that a rejected or cached
// read costs no goroutine. The caller must call Wait once.
func BeginRead(ctx context.Context, b *store.Bucket, q store.Query) *PendingRead {
	read := new(PendingRead)
	read.begin(ctx, b, &q)
	return read
}

func (r *PendingRead) begin(ctx context.Context, b *store.Bucket, q *store.Query) {
	var key paxos.Key
	var bytes int
	if r.answer, key, bytes, r.err = recall(b, q); r.err != nil || key == "" {
		return
	}
	if r.admission, r.err = b.Store().Admit(&b.Store().Stats.GetTime, bytes); r.err == nil {
		r.op = b.Begin(ctx, paxos.Request{Kind: paxos.Get, Key: key}, q.Policy)
	}
}

// Done reports whether the read was rejected or answered from memory, so that Wait does not block.
func (r *PendingRead) Done() bool { return r.op == nil }

// Wait returns the result of the read. ctx is the context that BeginRead was given.
func (r *PendingRead) Wait(ctx context.Context) (store.Answer, error) {
	if r.Done() {
		return r.answer, r.err
	}
	defer r.admission.End()
	return store.Outcome(r.op.Wait(ctx))
}

// recall answers a read by what this node knows, if that is final or may be stale. Otherwise it
// returns the encoded key, and about how long the result will be: as long as what is known.
func recall(b *store.Bucket, q *store.Query) (a store.Answer, key paxos.Key, bytes int, err error) {
	stats := &b.Store().Stats
	stats.Gets.Add(1)
	e, final, key, err := b.Recall(q.Key)
	if err == nil && !final && (e == nil || q.Stale) { // who knows an entry that may go asks the members anyway
		e, final = b.Known(key)
	}
	if err != nil || !final && (e == nil || !q.Stale) {
		return a, key, len(key) + e.Weight(), err
	}
	stats.GetsKnown.Add(1)
	return store.Answer{Entry: *e, Stale: !final}, "", 0, nil
}
