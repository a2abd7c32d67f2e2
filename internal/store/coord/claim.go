package coord

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Locks and names are claims: a put of a key that is tied to its holder, repeated in the order of
// the key's queue until it succeeds, followed by a subscription to the loss of the entry. A claim
// of a free key costs one put.

// A Claim is a request to hold a key.
type Claim struct {
	Key, Value any
	// Holder is the process that relies on the entry. A lock is tied to it.
	Holder etf.Pid
	// Reliant is the node of a named process that is notified of the loss. By default the node of
	// Holder relies on the entry.
	Reliant string
	// Caller is the node of the client. Its processes are assumed to run while it responds: see
	// responsive.
	Caller string
	// Queue makes a lock wait for another holder.
	Queue bool
	// Resume accepts an entry that another request has tied to Holder, before this one or while it
	// waits.
	Resume bool
	// Reclaim is set if Holder has had the name before: see ClaimName.
	Reclaim bool
	// Held reports whether a process cannot exit while the claim waits. It may be nil.
	Held func(etf.Pid) bool
	// Policy, Window and Earlier are as in bucket.Query.
	Policy          driver.WithoutQuorum
	Window, Earlier paxos.Window
	// Lifetime ends the Hold when it is done.
	Lifetime context.Context
	// OnLongWait, if set, is called when the claim has been queued for longWait, and possibly again
	// later.
	OnLongWait func()
}

// A Hold is a claim that has succeeded.
type Hold struct {
	// Rev is the first rev of the tenure. Its counter is the fencing token.
	Rev      paxos.Rev
	bucket   *bucket.Bucket
	key      paxos.Key
	reliance driver.Reliance
}

// OnLoss calls f once the holder can no longer rely on the entry, with a cause as for bucket.Rely,
// or with context.Canceled after Forget or Release. f must not block. OnLoss may be called once.
func (h *Hold) OnLoss(f func(why error)) { h.reliance.OnEnd(f) }

// Forget ends the subscription to the loss, and leaves the entry in place.
func (h *Hold) Forget() { h.reliance.End(context.Canceled) }

// Release calls Forget and erases the entry, in one round. The holder must have stopped relying on
// it.
func (h *Hold) Release(ctx context.Context, p driver.WithoutQuorum) error {
	h.Forget()
	_, err := h.bucket.Run(ctx, paxos.Request{Kind: paxos.Release, Key: h.key, Rev: h.Rev}, p)
	return err
}

// claimKind has the rules in which locks and names differ.
type claimKind interface {
	// isOwn reports whether an entry belongs to the claim's holder.
	isOwn(c *claim, e *paxos.Entry) bool
	// refusal returns why the claim cannot wait for the entry of another holder, or nil if it can.
	refusal(ctx context.Context, c *claim, e *paxos.Entry) error
}

// claim is a running Claim.
type claim struct {
	Claim
	kind   claimKind
	bucket *bucket.Bucket
	key    paxos.Key
	ties   []paxos.Tie
	// send, if set, runs each put instead of bucket.Propose, and checks the ties itself.
	send func(context.Context, bucket.Query) (bucket.Answer, error)
	// confirmed makes the claim wait until the members have confirmed a holder on another node.
	confirmed bool
	// uncertain is set while an entry of this claim may exist that it does not know of.
	uncertain bool

	// waiter is nil until the claim has joined the queue. turns signals its turns.
	waiter *driver.Waiter
	turns  chan struct{}
	// checkAt fires after checkDelay, which starts as longWait. It is nil until the claim has to
	// wait.
	checkAt    *time.Timer
	checkDelay time.Duration
	// waitEnd, unless it is nil, fires when the claim stops queueing. Unlike a context, it cancels
	// no put.
	waitEnd <-chan time.Time
	// timestamp, unless it is 0, is the place at which the claim joins the queue. A claim with a
	// waitEnd sets it to its own place when it fails.
	timestamp uint64
}

const (
	// longWait is how long a claim is queued before it reads the entry that it waits for.
	longWait = 250 * time.Millisecond
	// maxCheckDelay is the longest interval between those reads, which a claim with Resume repeats.
	maxCheckDelay = 4 * time.Second
	// unconfirmedDelay is the delay before a claim that the members have not confirmed is repeated.
	unconfirmedDelay = 100 * time.Millisecond
	// retryDelay is the longest delay before a failed release, or an unanswered stop of a
	// registration, is repeated.
	retryDelay = 50 * time.Millisecond
)

// run returns once the holder may rely on the key. Its error is ErrIndeterminate if the holder may
// have an entry nevertheless.
func (c *claim) run(ctx context.Context) (h *Hold, err error) {
	c.key, err = c.bucket.Key(c.Key)
	if err != nil {
		return nil, err
	}
	h, err = c.acquireConfirmed(ctx)
	if err != nil && c.uncertain {
		return nil, status.Indeterminate(err)
	}
	return h, err
}

// acquireConfirmed acquires the key, and repeats that if the members do not confirm the holder.
func (c *claim) acquireConfirmed(ctx context.Context) (*Hold, error) {
	for {
		h, err := c.acquire(ctx)
		if err != nil {
			return nil, err
		}
		if !c.needsConfirmation() || h.reliance.AwaitConfirmation(ctx) {
			return h, nil
		}
		if err := c.dropUnconfirmed(ctx, h); err != nil {
			return nil, err
		}
	}
}

// acquire obtains an entry for the holder, and subscribes the holder to the loss of the entry.
func (c *claim) acquire(ctx context.Context) (*Hold, error) {
	e, err := c.obtain(ctx)
	if err != nil {
		return nil, err
	}
	h := &Hold{Rev: e.Since(), bucket: c.bucket, key: c.key}
	holder := &driver.Holder{Prefix: c.bucket.Prefix(), Key: c.key, Rev: h.Rev, Node: c.reliant(), Ties: e.Ties,
		Deadline: paxos.Deadline(e.Ties)}
	h.reliance.Begin(c.bucket.Store().Driver, c.bucket.Context(), c.Lifetime, holder)
	return h, nil
}

// obtain returns the holder's entry, and leaves the queue.
func (c *claim) obtain(ctx context.Context) (*paxos.Entry, error) {
	e, err := c.putUntilOwn(ctx)
	if err != nil {
		if c.waitEnd != nil && c.waiter != nil {
			c.timestamp = c.bucket.Store().Driver.TimestampOf(c.waiter)
		}
		c.leaveQueue(paxos.Rev{})
		return nil, err
	}
	c.leaveQueue(e.Since())
	return e, nil
}

// putUntilOwn puts the key until the entry is the holder's. A claim with Queue puts only in its
// turn, which it gets at once if the key is not contended. Any other claim joins the queue only if
// it has to repeat its put.
func (c *claim) putUntilOwn(ctx context.Context) (*paxos.Entry, error) {
	if c.Queue {
		if err := c.awaitTurn(ctx, paxos.Rev{}); err != nil {
			return nil, err
		}
	}
	for {
		e, own, err := c.put(ctx)
		if err != nil || own {
			return e, err
		}
		if err := c.kind.refusal(ctx, c, e); err != nil {
			return nil, err
		}
		if err := c.awaitTurn(ctx, e.Since()); err != nil {
			return nil, err
		}
	}
}

// put puts the key, and returns the chosen entry and whether it is the holder's. It settles a put
// with an unknown outcome, and repeats it.
func (c *claim) put(ctx context.Context) (e *paxos.Entry, own bool, err error) {
	for {
		a, err := c.propose(ctx)
		if err == nil {
			own = a.Created || (c.Resume || c.uncertain) && c.kind.isOwn(c, &a.Entry)
			c.uncertain = false
			return &a.Entry, own, nil
		}
		if errors.Is(err, status.ErrNotFound) { // a reclaim was refused
			c.uncertain = false
			return nil, false, errNameLost
		}
		if !errors.Is(err, status.ErrIndeterminate) {
			return nil, false, err
		}
		c.uncertain = true
		if !c.Window.IsZero() || c.bucket.Settle(ctx, c.key, c.Policy) != nil {
			return nil, false, err
		}
	}
}

// propose runs one put. It omits the checks of ties to the caller's node if that is responsive.
func (c *claim) propose(ctx context.Context) (bucket.Answer, error) {
	q := bucket.Query{Key: c.Key, Value: c.Value, Ties: c.ties, Reclaim: c.Reclaim, Policy: c.Policy, Window: c.Window, Earlier: c.Earlier}
	if c.send != nil {
		return c.send(ctx, q)
	}
	if !c.isOnCallersNode() {
		return bucket.Propose(ctx, c.bucket, q)
	}
	s := c.bucket.Store()
	checks, began := bucket.Shared[responsive](s), status.Monotonic()
	q.TiesChecked = checks.has(s, c.ties[0], began)
	a, err := bucket.Propose(ctx, c.bucket, q)
	if err == nil && !q.TiesChecked {
		checks.add(c.ties[0], began)
	}
	return a, err
}

// isOnCallersNode reports whether all ties are to processes on the caller's node, and that node is
// not this one.
func (c *claim) isOnCallersNode() bool {
	return c.Caller != c.bucket.Store().Name() && !slices.ContainsFunc(c.ties, func(g paxos.Tie) bool {
		return g.Kind != paxos.TiePID || g.Node != c.Caller || g.Creation != c.ties[0].Creation
	})
}

// reliant returns the node that the members must confirm.
func (c *claim) reliant() string { return cmp.Or(c.Reliant, string(c.Holder.Node)) }

// needsConfirmation reports whether the holder may rely on its entry only once the members have
// confirmed its node.
func (c *claim) needsConfirmation() bool {
	return c.confirmed && c.reliant() != c.bucket.Store().Name()
}

// dropUnconfirmed releases the entry of a holder that the members have not confirmed. Without an
// error, the claim is then repeated.
func (c *claim) dropUnconfirmed(ctx context.Context, h *Hold) error {
	why := h.reliance.Err()
	if err := h.Release(ctx, c.Policy); err != nil {
		c.uncertain = true
		return err
	}
	bucket.Shared[responsive](c.bucket.Store()).remove(c.reliant())
	switch {
	case errors.Is(why, status.ErrErased):
		return nil
	case !errors.Is(why, status.ErrNoQuorum) || c.Policy != driver.Retry || !sleep.For(ctx, unconfirmedDelay):
		return why
	}
	return nil
}
