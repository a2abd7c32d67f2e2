package coord

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Lock puts a key that is tied to c.Holder, and returns once the holder may rely on it. If another
// holder has the key, it returns a *LockedError, or with c.Queue waits in the key's queue until ctx
// is done. It returns ErrNeverFree instead if the entry cannot be erased meanwhile.
//
// After ErrIndeterminate the holder may have the key: it must exit, or the caller must call
// Abandon.
func Lock(ctx context.Context, b *bucket.Bucket, c Claim) (*Hold, error) {
	tie, err := bucket.TieToPID(c.Holder)
	if err != nil {
		return nil, err
	}
	lock := &claim{Claim: c, kind: lockKind{}, bucket: b, ties: []paxos.Tie{tie}, confirmed: true}
	return lock.run(ctx)
}

// LockedError is ErrLocked with the value of the lock's holder.
type LockedError struct {
	Key   any
	Value paxos.Value
}

func (e *LockedError) Error() string {
	return fmt.Sprintf("%v: %s", status.ErrLocked, describeValue(e.Key, e.Value))
}

func (e *LockedError) Unwrap() error { return status.ErrLocked }

func describeValue(key any, value paxos.Value) string {
	v, err := term.Decode([]byte(value))
	if err != nil {
		v = term.Raw(value)
	}
	return fmt.Sprintf("key %s has the value %s", term.FormatStrict(key), term.FormatStrict(v))
}

type lockKind struct{}

func (lockKind) isOwn(c *claim, e *paxos.Entry) bool {
	return slices.Contains(e.Ties, c.ties[0])
}

func (lockKind) refusal(ctx context.Context, c *claim, e *paxos.Entry) error {
	switch {
	case c.outlastsWait(ctx, e):
		return fmt.Errorf("%w: %s, and is permanent or tied only to this node or to locks that the caller holds",
			status.ErrNeverFree, describeValue(c.Key, e.Value))
	case !c.Queue:
		return &LockedError{c.Key, e.Value}
	}
	return nil
}

// canEnd reports whether an entry has a deadline, or a tie to a process or node that can end while
// the claim waits.
func (c *claim) canEnd(e *paxos.Entry) bool {
	pids, _, _, until := bucket.TiedTo(e.Ties)
	canExit := func(p etf.Pid) bool { return p != c.Holder && (c.Held == nil || !c.Held(p)) }
	canStop := func(g paxos.Tie) bool {
		return g.Kind == paxos.TieNode && (g.Node != string(c.Holder.Node) || g.Creation != c.Holder.Creation)
	}
	return !until.IsZero() || slices.ContainsFunc(pids, canExit) || slices.ContainsFunc(e.Ties, canStop)
}

// outlastsWait reports whether no tie of an entry can end while the claim waits, not even through
// other keys.
func (c *claim) outlastsWait(ctx context.Context, e *paxos.Entry) bool {
	return !c.canEnd(e) && !slices.ContainsFunc(e.Ties, func(g paxos.Tie) bool {
		if g.Kind != paxos.TieKey || bucket.IsGeneration(g) {
			return false
		}
		r, err := c.bucket.Run(ctx, paxos.Request{Kind: paxos.Get, Key: paxos.Key(g.Subject), WithoutValue: true}, c.Policy)
		return err != nil || r.Kind != paxos.Found || !r.Entry.Covers(g.Rev) || !c.outlastsWait(ctx, r.Entry)
	})
}

// Abandon releases the entry that an indeterminate Lock may have tied to a process, and retries
// until the outcome is certain or the bucket stops. since is the store's Counter before that Lock:
// an older entry, or one that another node has put, belongs to another request.
func Abandon(b *bucket.Bucket, key paxos.Key, holder etf.Pid, since uint64) {
	for ctx := b.Store().Driver.Context(); ; {
		var rev paxos.Rev
		err := b.Settle(ctx, key, driver.Retry)
		if err == nil {
			rev, err = bucket.HeldBy(ctx, b, key, holder, driver.Retry)
		}
		if rev.Counter > since && rev.Proposer == b.Store().Driver.ProposerID() {
			_, err = b.Run(ctx, paxos.Request{Kind: paxos.Release, Key: key, Rev: rev}, driver.Retry)
		}
		delay := retryDelay
		if errors.Is(err, status.ErrDamaged) { // that lasts until a member returns
			delay = maxCheckDelay
		}
		if err == nil || errors.Is(err, status.ErrUnknownBucket) || !sleep.For(ctx, delay) {
			return
		}
	}
}
