package proposer

import (
	"context"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// A job is the part of an admitted request that blocks. It sends the reply, and refunds what the
// request was charged.
type job func()

// A call is the sender of a request, and the bucket that the request names.
type call struct {
	caller request.Caller
	bucket *bucket.Bucket
}

// A pendingWrite is a put, swap, set, delete or renewal that has passed through admission control.
type pendingWrite interface {
	// Done reports whether the write was rejected or answered from memory, so that Wait does not
	// block.
	Done() bool
	Wait(context.Context) (bucket.Answer, error)
}

// write returns the job of a write. If the result is already known, it sends the reply and returns
// nil.
func (c call) write(ctx context.Context, cancel func(), w pendingWrite, reply func(bucket.Answer, error) etf.Term) job {
	finish := func() {
		a, err := w.Wait(ctx)
		cancel()
		c.caller.ReplyToChange(len(a.Value), func() etf.Term { return reply(a, err) })
	}
	if w.Done() {
		finish()
		return nil
	}
	return finish
}

// commit returns the job of a transaction. If the transaction is rejected, it sends the reply and
// returns nil.
func (c call) commit(r request.Commit) job {
	if r.Err != nil {
		c.caller.Reply(r.Reply(r.Err))
		return nil
	}
	ctx, cancel := r.Context(c.bucket.ProposerContext())
	pending := bucket.BeginCommit(c.bucket, r.Steps, r.Policy)
	finish := func() {
		err := pending.Wait(ctx)
		cancel()
		c.caller.ReplyToChange(0, func() etf.Term { return r.Reply(err) }) // the reply has no stored value
	}
	if pending.Done() {
		finish()
		return nil
	}
	return finish
}

// noKey is the key for which a request without one is charged.
const noKey = 0

// A serveFunc runs a request, and returns its reply.
type serveFunc func(context.Context) etf.Term

// reserve admits a request of several steps on a key, and returns its job.
func (c call) reserve(t request.Target, key any, serve serveFunc) (job, error) {
	ctx, reservation, err := c.bucket.Reserve(context.Background(), key, 0)
	if err != nil {
		return nil, err
	}
	return c.newJob(ctx, t, reservation.End, serve), nil
}

// reserveKeys is reserve for a request on several keys.
func (c call) reserveKeys(t request.Target, keys etf.List, serve serveFunc) (job, error) {
	encoded, err := term.Encode(keys)
	if err != nil {
		return nil, err
	}
	ctx, reservation, err := c.bucket.Reserve(context.Background(), noKey, len(encoded))
	if err != nil {
		return nil, err
	}
	return c.newJob(ctx, t, reservation.End, serve), nil
}

// waiterBytes is the size that is charged for a waiting request, in addition to its key and value.
// It approximates the memory of its goroutine.
const waiterBytes = 4 << 10

// waiterBudget is charged for the waiting requests of all buckets of a node. They are not charged
// as requests in flight, because they could then block the operations that they wait for.
type waiterBudget struct{ driver.Budget }

// admitWaiter admits a request that may wait for another request, such as a lock.
func (c call) admitWaiter(bytes int) (refund func(), err error) {
	s, charged := c.bucket.Store(), waiterBytes+bytes
	budget := bucket.Shared[waiterBudget](s)
	if !budget.Charge(charged, s.Driver.Limits().UnderWay) {
		return nil, s.Driver.Busy()
	}
	return func() { budget.Refund(charged) }, nil
}

// newJob starts the timeout of an admitted request. Its job calls refund before it replies, so that
// the caller's next request finds room.
func (c call) newJob(ctx context.Context, t request.Target, refund func(), serve serveFunc) job {
	ctx, cancel := t.Context(ctx)
	return func() {
		reply := serve(ctx)
		cancel()
		refund()
		c.caller.Reply(reply)
	}
}
