package proposer

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// A claimFunc is coord.Lock, or a variant of it.
type claimFunc func(context.Context, *bucket.Bucket, coord.Claim) (*coord.Hold, error)

// claimJob runs a lock or a registration, replies, and subscribes the holder to the loss of its
// entry.
type claimJob struct {
	call
	claims *claims
	claim  coord.Claim
	key    paxos.Key
}

// claim admits a lock or a registration, and cancels the holder's previous request for the key.
func (st *state) claim(c call, t request.Target, claim coord.Claim, acquire claimFunc) (job, error) {
	st.claims.updateMonitors() // in case a full mailbox has dropped the wakeup
	key, err := c.bucket.Key(claim.Key)
	if err != nil {
		return nil, err
	}
	value, _ := claim.Value.(term.Raw) // only a long value is still encoded
	limit := c.bucket.Store().Driver.Limits().Value
	if len(value) > limit { // busy would invite a retry
		return nil, driver.TooLarge("value", len(value), limit)
	}
	refund, err := c.admitWaiter(len(key) + len(value))
	if err != nil {
		return nil, err
	}
	claim.Caller, claim.Lifetime = string(c.caller.PID().Node), st.bucket.ProposerContext()
	ctx, cancel := t.ClaimContext(claim.Lifetime)
	pending := &pendingClaim{claimID: claimID{key, claim.Holder}, cancel: cancel, done: make(chan struct{})}
	claim.OnLongWait = func() { st.claims.onLongWait(pending) }
	replaced := st.claims.begin(pending)
	j := &claimJob{call: c, claims: &st.claims, claim: claim, key: key}
	return func() {
		j.run(ctx, replaced, acquire)
		refund()
		st.claims.end(pending)
	}, nil
}

// run waits for the end of the replaced request, which may be nil, acquires the key and sends the
// reply. If the outcome is unknown and the holder cannot resume the request, it then releases what
// the request has acquired.
func (j *claimJob) run(ctx context.Context, replaced *pendingClaim, acquire claimFunc) {
	caller, s := j.caller, j.bucket.Store()
	if err := replaced.await(ctx); err != nil {
		caller.Reply(request.Error(s.Driver.CanceledPutError(err)))
		<-replaced.done // so that the next request waits for both
		return
	}
	var since uint64
	if !j.claim.Resume {
		since = s.Counter()
	}
	h, err := acquire(ctx, j.bucket, j.claim)
	if err == nil {
		j.subscribe(h)
		return
	}
	caller.ReplyToFailedClaim(err)
	if !j.claim.Resume && errors.Is(err, status.ErrIndeterminate) {
		coord.Abandon(j.bucket, j.key, j.claim.Holder, since)
	}
}

// subscribe sends the reply to a claim that has succeeded, and later the loss notice. Its callback
// does not refer to j, so that a holder does not keep the value and the context of its request in
// memory.
func (j *claimJob) subscribe(h *coord.Hold) {
	c, claims, id := j.call, j.claims, holdID{j.key, h.Rev}
	lost := request.Lost{PID: j.claim.Holder, Key: j.claim.Key, Rev: h.Rev}
	claims.subscribe(id, h) // before the reply, which may cause an unlock
	c.caller.Reply(request.OK(request.RevTerm(h.Rev)))
	h.OnLoss(func(why error) {
		if claims.unsubscribe(id, h) != nil {
			go c.notifyLoss(lost, why)
		}
	})
}

// notifyLoss sends the loss notice of a request to its holder.
func (c call) notifyLoss(lost request.Lost, why error) {
	s := c.bucket.Store()
	enc, message := c.caller.EncodingFor(lost.PID), lost.Message(c.bucket.Name(), why)
	if enc.Sealed && c.caller.PID() != lost.PID {
		// The caller passes the reply on to the holder. If the notice overtakes that, the caller
		// repeats it.
		s.Driver.Deliver(c.caller.PID(), enc.Seal(message), 0)
	}
	deliver(s, lost.PID, enc, message)
}
