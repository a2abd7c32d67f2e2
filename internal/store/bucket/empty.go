package bucket

import (
	"context"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// Empty erases all keys of the bucket. Once it has returned nil, no get or put on any node finds an
// earlier entry.
func (b *Bucket) Empty(ctx context.Context) error {
	current, err := b.Generation(ctx)
	if err != nil || current.IsZero() {
		return err
	}
	return b.EndGeneration(ctx, current)
}

// EmptyWithin is Empty, but returns ErrRefused if it first finds a key outside scope.
func (b *Bucket) EmptyWithin(ctx context.Context, scope *Selection) error {
	if scope == nil {
		return b.Empty(ctx)
	}
	for e, err := range Scan(ctx, b, Where(func(key string) bool { return !scope.Has(key) }).WithoutValues()) {
		if err != nil {
			return err
		}
		return fmt.Errorf("%w: cannot empty the bucket %q: the key %s is outside the prefix of the handle; "+
			"use DeletePrefix, or a handle without a prefix", status.ErrRefused, b.name, term.FormatStrict(TermOf(e.Key)))
	}
	return b.Empty(ctx)
}

// Generation returns the rev of the bucket's current generation; zero if nothing was put since
// the bucket was last emptied.
func (b *Bucket) Generation(ctx context.Context) (paxos.Rev, error) {
	switch canEmpty, err := b.decide(ctx, driver.Retry, false); {
	case err != nil:
		return paxos.Rev{}, err
	case !canEmpty:
		return paxos.Rev{}, fmt.Errorf("%w: the bucket %q is not emptiable; a bucket must be started as emptiable before its first use", status.ErrRefused, b.name)
	}
	found, err := b.store.own.run(ctx, paxos.Request{Kind: paxos.Get, Key: b.ownKey(generation)}, driver.Retry)
	if err != nil || found.Kind != paxos.Found {
		return paxos.Rev{}, err
	}
	return found.Entry.Rev, nil
}

// EndGeneration erases the keys of one generation. It is safe to repeat: it never affects a
// later generation.
func (b *Bucket) EndGeneration(ctx context.Context, rev paxos.Rev) error {
	if err := b.store.Driver.CheckWritable(); err != nil {
		return err
	}
	_, err := b.store.own.run(ctx, paxos.Request{Kind: paxos.Release, Key: b.ownKey(generation), Rev: rev}, driver.Retry)
	return err
}
