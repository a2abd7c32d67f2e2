package proposer

import (
	"cmp"
	"context"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// lock admits lock and try_lock.
func (st *state) lock(c call, r request.Lock) (job, error) {
	claim := r.Claim
	claim.Holder = cmp.Or(claim.Holder, c.caller.PID())
	if !r.HasValue {
		claim.Value = claim.Holder.Node
	}
	if !r.HasUnless {
		return st.claim(c, r.Target, claim, coord.Lock)
	}
	unless := r.Unless
	return st.claim(c, r.Target, claim, func(ctx context.Context, b *bucket.Bucket, claim coord.Claim) (*coord.Hold, error) {
		return coord.LockUnless(ctx, b, claim, unless)
	})
}

// register admits a registration that the caller maintains, or the start of one on this node.
func (st *state) register(c call, r request.Register) (job, error) {
	claim := r.Claim
	claim.Key, claim.Resume = coord.NameKey(r.Name), true
	if claim.Holder != (etf.Pid{}) {
		return st.claim(c, r.Target, claim, func(ctx context.Context, b *bucket.Bucket, claim coord.Claim) (*coord.Hold, error) {
			return coord.ClaimName(ctx, b, r.Name, r.PID, claim)
		})
	}
	b, enc := c.bucket, c.caller.EncodingFor(r.PID)
	return c.reserve(r.Target, claim.Key, func(ctx context.Context) etf.Term {
		kept, err := coord.Register(ctx, b, r.Name, r.PID, coord.NameOptions{
			Policy:    claim.Policy,
			OnLoss:    r.OnLoss,
			Lost:      func(why error) { deliver(b.Store(), r.PID, enc, r.Lost(b.Name(), why)) },
			Reclaimed: func(rev paxos.Rev) { deliver(b.Store(), r.PID, enc, r.Reclaimed(b.Name(), rev)) },
			Conflict:  func(other etf.Pid) { deliver(b.Store(), r.PID, enc, r.Conflict(b.Name(), other)) },
		})
		if err != nil {
			return request.Claimed(paxos.Rev{}, err, r.Encoding)
		}
		return request.Claimed(kept.Rev, nil, r.Encoding)
	})
}

// unlock admits the release of an entry. That of a subscribed holder is not charged, so overload
// cannot keep a lock from being freed; the holds bound the number of those requests.
func (st *state) unlock(c call, r request.Unlock) (job, error) {
	key, err := c.bucket.Key(r.Query.Key)
	if err != nil {
		return nil, err
	}
	if r.Rev.IsZero() {
		return st.unlockAny(c, key, r)
	}
	keyTerm, rev, policy := r.Query.Key, r.Rev, r.Query.Policy // so that the closures do not copy the whole request
	if h := st.claims.unsubscribe(holdID{key, rev}, nil); h != nil {
		return c.newJob(context.Background(), r.Target, func() {}, func(ctx context.Context) etf.Term {
			return request.Result(h.Release(ctx, policy))
		}), nil
	}
	return c.reserve(r.Target, keyTerm, func(ctx context.Context) etf.Term {
		return request.Result(c.bucket.Release(ctx, keyTerm, rev, policy))
	})
}

// unlockAny admits an unlock without a rev, which cancels the request of a process and releases
// what it holds.
func (st *state) unlockAny(c call, key paxos.Key, r request.Unlock) (job, error) {
	b, holder, policy := c.bucket, cmp.Or(r.Holder, c.caller.PID()), r.Query.Policy
	ctx, reservation, err := b.Store().Driver.Reserve(context.Background(), len(key))
	if err != nil {
		return nil, err
	}
	canceled := st.claims.cancel(claimID{key, holder})
	return c.newJob(ctx, r.Target, reservation.End, func(ctx context.Context) etf.Term {
		if err := canceled.await(ctx); err != nil {
			return request.Error(status.Indeterminate(err))
		}
		rev, err := bucket.HeldBy(ctx, b, key, holder, policy)
		if err != nil || rev.IsZero() {
			return request.Result(err)
		}
		if h := st.claims.unsubscribe(holdID{key, rev}, nil); h != nil {
			return request.Result(h.Release(ctx, policy))
		}
		return request.Result(b.Release(ctx, r.Query.Key, rev, policy))
	}), nil
}

// unregister frees a name.
func unregister(ctx context.Context, b *bucket.Bucket, r request.Unregister) error {
	if r.Registration != (etf.Pid{}) {
		return coord.DropRegistration(ctx, b, r.Query.Key, r.Registration, r.Query.Policy)
	}
	return coord.Unregister(ctx, b, r.Query.Key, r.Query.Policy)
}
