package proposer

import (
	"cmp"
	"context"
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// claimFunc runs a lock or a registration.
type claimFunc func(context.Context, *bucket.Bucket, bucket.Claim) (*bucket.Hold, error)

// lock serves lock and try_lock.
func (st *state) lock(caller request.Caller, b *bucket.Bucket, r request.Lock) error {
	c := r.Claim
	if c.Holder = cmp.Or(c.Holder, caller.PID()); !r.HasValue {
		c.Value = c.Holder.Node
	}
	if !r.HasUnless {
		return st.claim(caller, b, r.Target, c, bucket.Lock)
	}
	unless := r.Unless
	return st.claim(caller, b, r.Target, c, func(ctx context.Context, b *bucket.Bucket, c bucket.Claim) (*bucket.Hold, error) {
		return bucket.LockUnless(ctx, b, c, unless)
	})
}

// register serves a registration that the caller maintains, or starts one on this node.
func (st *state) register(caller request.Caller, b *bucket.Bucket, r request.Register) error {
	c := r.Claim
	c.Key, c.Resume = bucket.NameKey(r.Name), true
	if c.Holder != (etf.Pid{}) {
		return st.claim(caller, b, r.Target, c, func(ctx context.Context, b *bucket.Bucket, c bucket.Claim) (*bucket.Hold, error) {
			return bucket.ClaimName(ctx, b, r.Name, r.PID, c)
		})
	}
	enc := caller.EncodingFor(r.PID)
	st.replyLater(caller, r.Target, func(ctx context.Context) etf.Term {
		kept, err := bucket.RegisterWith(ctx, b, r.Name, r.PID, c.Policy, func(other etf.Pid) {
			deliver(b.Store(), r.PID, enc, r.Conflict(b.Name(), other))
		})
		if err != nil {
			return request.Claimed(paxos.Rev{}, err, r.Encoding)
		}
		return request.Claimed(kept.Rev, nil, r.Encoding)
	})
	return nil
}

// claim admits a request, and runs it in a goroutine that replies and subscribes the holder to the loss of its entry.
func (st *state) claim(caller request.Caller, b *bucket.Bucket, t request.Target, c bucket.Claim, run claimFunc) error {
	st.claims.updateMonitors() // in case a full mailbox has dropped the wakeup
	key, err := b.Key(c.Key)
	if err != nil {
		return err
	}
	value, _ := c.Value.(term.Raw) // only a long value is still encoded
	c.Caller, c.Lifetime = string(caller.PID().Node), st.bucket.ProposerContext()
	ctx, cancel := t.ClaimContext(c.Lifetime)
	p := &pendingClaim{claimID: claimID{key, c.Holder}, bytes: claimBytes + len(key) + len(value), cancel: cancel, done: make(chan struct{})}
	replaced, err := st.claims.begin(p)
	if err != nil {
		cancel(nil)
		return err
	}
	c.OnLongWait = func() {
		if !p.waitedLong {
			p.waitedLong = true
			st.claims.inbox.Post(p)
		}
	}
	st.workers.run(func() {
		defer st.claims.end(p)
		if err := replaced.await(ctx); err != nil {
			caller.Reply(request.Error(b.Store().CanceledPutError(err)), 0)
			<-replaced.done // so that the next request waits for both
			return
		}
		st.runClaim(ctx, caller, b, key, c, run)
	})
	return nil
}

// runClaim runs a request and sends its reply. If the outcome is unknown and the holder cannot resume the request, it
// then releases what the request has acquired.
func (st *state) runClaim(ctx context.Context, caller request.Caller, b *bucket.Bucket, key paxos.Key, c bucket.Claim, run claimFunc) {
	var since uint64
	if !c.Resume {
		since = b.Store().Counter()
	}
	h, err := run(ctx, b, c)
	if err != nil {
		caller.Reply(request.Claimed(paxos.Rev{}, err, caller.EncodingFor(caller.PID())), 0)
		if !c.Resume && errors.Is(err, status.ErrIndeterminate) {
			bucket.Abandon(b, key, c.Holder, since)
		}
		return
	}
	id, lost := holdID{key, h.Rev}, request.Lost{PID: c.Holder, Key: c.Key, Rev: h.Rev}
	st.claims.subscribe(id, h) // before the reply, which may cause an unlock
	caller.Reply(request.OK(request.RevTerm(h.Rev)), 0)
	h.OnLoss(func(why error) {
		if st.claims.unsubscribe(id, h) != nil {
			go notifyLoss(caller, b, lost, why)
		}
	})
}

// notifyLoss sends the loss notice of a request to its holder.
func notifyLoss(caller request.Caller, b *bucket.Bucket, lost request.Lost, why error) {
	enc, message := caller.EncodingFor(lost.PID), lost.Message(b.Name(), why)
	if enc.Sealed && caller.PID() != lost.PID {
		// The caller passes the reply on to the holder. If the notice overtakes that, the caller repeats it.
		b.Store().Deliver(caller.PID(), enc.Seal(message), 0)
	}
	deliver(b.Store(), lost.PID, enc, message)
}

// unlock releases an entry, or else cancels the request of a process and releases what it holds.
func (st *state) unlock(caller request.Caller, b *bucket.Bucket, r request.Unlock) error {
	key, err := b.Key(r.Query.Key)
	if err != nil {
		return err
	}
	keyTerm, rev, policy := r.Query.Key, r.Rev, r.Query.Policy // so that the closures do not copy the whole request
	release := func(ctx context.Context, rev paxos.Rev) error {
		if h := st.claims.unsubscribe(holdID{key, rev}, nil); h != nil {
			return h.Release(ctx, policy)
		}
		return b.Release(ctx, keyTerm, rev, policy)
	}
	if !rev.IsZero() {
		st.replyLater(caller, r.Target, func(ctx context.Context) etf.Term { return request.Result(release(ctx, rev)) })
		return nil
	}
	holder := cmp.Or(r.Holder, caller.PID())
	canceled := st.claims.cancel(claimID{key, holder})
	st.replyLater(caller, r.Target, func(ctx context.Context) etf.Term {
		if err := canceled.await(ctx); err != nil {
			return request.Error(status.Indeterminate(err))
		}
		rev, err := bucket.HeldBy(ctx, b, key, holder, policy)
		if err == nil && !rev.IsZero() {
			err = release(ctx, rev)
		}
		return request.Result(err)
	})
	return nil
}

// unregister frees a name.
func unregister(ctx context.Context, b *bucket.Bucket, r request.Unregister) error {
	if r.Registration != (etf.Pid{}) {
		return bucket.DropRegistration(ctx, b, r.Query.Key, r.Registration, r.Query.Policy)
	}
	return bucket.Unregister(ctx, b, r.Query.Key, r.Query.Policy)
}
