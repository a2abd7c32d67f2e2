package paxoskv

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file converts the parts of Once and Config that the store also serves to Erlang and Elixir.

// lockUnless acquires the lock named key, unless result has a value or gets one. It then returns no lock, but that entry.
func (s *Store) lockUnless(ctx context.Context, key, result any) (*Lock, Entry, error) {
	l, err := s.lock(ctx, key, true, func(ctx context.Context, b *bucket.Bucket, c bucket.Claim) (*bucket.Hold, error) {
		return bucket.LockUnless(ctx, b, c, result)
	})
	if found := new(bucket.FoundError); errors.As(err, &found) {
		e, err := entryOf(result, found.Answer, nil)
		return nil, e, err
	}
	return l, Entry{}, err
}

// highest returns the highest version in the store, and fills the gaps below it.
func (c *Config) highest(ctx context.Context) (configVersion, error) {
	return c.version(ctx, func(b *bucket.Bucket) (bucket.ConfigVersion, error) {
		v, _, err := new(bucket.ConfigSearch).Run(ctx, b, c.key)
		return v, err
	})
}

// successor waits for the version after known. It returns ErrErased if the store has lost known.
func (c *Config) successor(ctx context.Context, known configVersion) (configVersion, error) {
	return c.version(ctx, func(b *bucket.Bucket) (bucket.ConfigVersion, error) {
		return bucket.AwaitConfig(ctx, b, c.key, bucket.ConfigVersion{Number: known.number, Entry: paxos.Entry{Rev: known.entry.Rev.internal()}})
	})
}

// version converts the result of a request for a version.
func (c *Config) version(ctx context.Context, request func(*bucket.Bucket) (bucket.ConfigVersion, error)) (configVersion, error) {
	b, err := c.kv.findBucket(ctx)
	if err != nil {
		return configVersion{}, err
	}
	v, err := request(b)
	if err != nil || v.Number == 0 {
		return configVersion{}, explain(b.Store(), err)
	}
	e, err := entryOf(c.keyOf(v.Number), bucket.Answer{Entry: v.Entry}, nil)
	return configVersion{number: v.Number, entry: e}, err
}
