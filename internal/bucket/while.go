package bucket

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store"
)

// AwaitLoss waits until this node is no longer certain that the entry with a rev holds, and
// returns why. ErrErased: the entry is over, or its deadline has passed on the clocks of a
// quorum. ErrNoQuorum: too few members confirm its ties, so others may erase it from now on.
// ErrClosed: the store has stopped here. It returns the cause of ctx if that ends first.
// Other errors are those of Subscribe. Package watch decides when that is.
func AwaitLoss(ctx context.Context, b *store.Bucket, key any, rev paxos.Rev) error {
	lost := make(chan error, 1)
	Rely(ctx, b, key, watch.Holder{Rev: rev}, func(why error) { lost <- why })
	return <-lost
}

// Rely calls told once, with the error that AwaitLoss describes, and uses no goroutine meanwhile. If o.Next is set, it
// also reports ErrErased when this member votes to erase the entry, although the entry may survive. told may be called
// from any goroutine, and must not block.
func Rely(ctx context.Context, b *store.Bucket, key any, o watch.Holder, told func(why error)) {
	var err error
	if o.Key, err = b.Key(key); err != nil {
		told(err)
		return
	}
	o.Prefix = b.Prefix()
	b.Store().Rely(ctx, &o, told)
}

// NextCut returns the next moment at which this node is no longer certain of what is tied to it or
// to its processes. Call Leave in the end.
func NextCut(b *store.Bucket) *store.Cut { return b.Store().NextCut() }
