package bucket

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Rely calls onLoss once, when the holder can no longer rely on its entry, and uses no goroutine
// meanwhile. onLoss may be called from any goroutine, and must not block. Its argument is one of:
//
//   - ErrErased: the entry is erased, or its deadline has passed on the clocks of a quorum.
//   - ErrNoQuorum: too few members confirm its ties, so others may erase it from now on.
//   - ErrClosed: the bucket or the store has stopped on this node.
//   - the cause of ctx, or the error for an invalid key.
func Rely(ctx context.Context, b *Bucket, key any, holder driver.Holder, onLoss func(why error)) {
	var err error
	holder.Key, err = b.Key(key)
	if err != nil {
		onLoss(err)
		return
	}
	holder.Prefix = b.Prefix()
	if known, _ := b.cache.Get(holder.Key); known.Covers(holder.Rev) { // it may be a renewal
		holder.Deadline = max(holder.Deadline, paxos.Deadline(known.Ties))
	}
	b.Store().Driver.RelyDuring(b.Context(), ctx, &holder, onLoss)
}

// NextCut returns the next moment at which this node can no longer confirm the entries tied to it
// or to its processes. The caller must call Leave on the result.
func NextCut(b *Bucket) *driver.Cut { return b.Store().Driver.NextCut() }
