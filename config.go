package paxoskv

import (
	"context"
	"errors"
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// Config is a versioned value, such as a configuration. Each version is stored under its own
// permanent key, {config, Key, Version}. The highest version is the latest, and all nodes see the
// same versions in the same order.
//
// If the store loses versions, because the cluster was restored from a backup or the bucket was
// emptied, a running Config reverts to the latest version in the store, or to none.
//
// Deprecated: Old versions occupy memory as long as the cluster exists, and cannot be erased,
// because programs built with earlier versions of this package rely on them. Use one [Mutable] key
// with [Store.Update], [Store.Get] and [Store.Watch]. The example migrates a value.
type Config struct {
	kv  *Store
	key any

	mu      sync.Mutex
	latest  configVersion
	changed chan struct{} // closed and replaced whenever latest changes
}

// configVersion is one version of a Config. It is zero before the first Set.
type configVersion struct {
	number int
	entry  Entry
	// contiguous is set once this Config has added a version after a search for gaps. Until then a
	// restore may have put versions beyond a gap, so an update searches first.
	contiguous bool
}

func (v configVersion) is(o configVersion) bool {
	return v.number == o.number && v.entry.Rev == o.entry.Rev
}

// Config loads the latest version of the value named key and tracks new versions until ctx is
// canceled. Loading scans the keys of the bucket. It reads the values of old versions only if the
// bucket is emptiable.
//
// Deprecated: Use one [Mutable] key with [Store.Update], [Store.Get] and [Store.Watch]; see
// [Config].
func (s *Store) Config(ctx context.Context, key any) (*Config, error) {
	c := &Config{kv: &Store{on: s.on, node: s.node, bucket: s.bucket}, key: key, changed: make(chan struct{})}
	if err := c.find(ctx, configVersion{}); err != nil {
		return nil, err
	}
	go c.follow(ctx)
	return c, nil
}

func (c *Config) keyOf(number int) any { return coord.ConfigKey(c.key, number) }

// find replaces known by the highest version in the store, and fills the gaps below that version.
func (c *Config) find(ctx context.Context, known configVersion) error {
	highest, err := c.fetch(ctx, func(b *bucket.Bucket) (coord.ConfigVersion, error) {
		v, _, err := new(coord.ConfigSearch).Run(ctx, b, c.key)
		return v, err
	})
	if err == nil {
		c.replace(known, highest)
	}
	return err
}

// fetch runs a request for a version in the Config's bucket, and decodes the result.
func (c *Config) fetch(ctx context.Context, request func(*bucket.Bucket) (coord.ConfigVersion, error)) (configVersion, error) {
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

// replace makes next the latest version, unless another goroutine has replaced known already.
func (c *Config) replace(known, next configVersion) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.latest.is(next):
		c.latest.contiguous = c.latest.contiguous || next.contiguous
	case c.latest.is(known):
		c.latest = next
		close(c.changed)
		c.changed = make(chan struct{})
	}
}

func (c *Config) snapshot() (latest configVersion, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest, c.changed
}

// follow keeps latest up to date until ctx is canceled or the store stops.
func (c *Config) follow(ctx context.Context) {
	for ctx.Err() == nil && c.kv.Err() == nil {
		if c.awaitChange(ctx) != nil {
			sleepBeforeRetry(ctx) // the bucket is restarting
		}
	}
}

// awaitChange returns when the latest version has been replaced: by its successor, by the highest
// version if the store has lost it, or by an update.
func (c *Config) awaitChange(ctx context.Context) error {
	known, changed := c.snapshot()
	current, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		select {
		case <-changed:
			stop()
		case <-current.Done():
		}
	}()
	after := coord.ConfigVersion{Number: known.number, Entry: paxos.Entry{Rev: known.entry.Rev.internal()}}
	next, err := c.fetch(current, func(b *bucket.Bucket) (coord.ConfigVersion, error) {
		return coord.AwaitConfig(current, b, c.key, after)
	})
	switch {
	case err == nil:
		next.contiguous = known.contiguous
		c.replace(known, next)
	case errors.Is(err, ErrErased):
		return c.find(ctx, known)
	case current.Err() == nil:
		return err
	}
	return nil
}

// Latest returns the latest version known to this node, and a channel that is closed when that
// version is superseded. It never blocks. While the store has no version, as before the first Set,
// the entry's Rev is zero.
func (c *Config) Latest() (latest Entry, changed <-chan struct{}) {
	v, changed := c.snapshot()
	return v.entry, changed
}

// Set stores value as the next version.
func (c *Config) Set(ctx context.Context, value any) (Entry, error) {
	return untilDecided(ctx, func() (Entry, error) {
		return c.Update(ctx, func(Entry) (any, error) { return value, nil })
	})
}

// Update calls change with the latest version and stores the result as the next version. If a
// concurrent update wins, Update calls change again with that version, so no update is lost. After
// ErrIndeterminate, the update has been applied at most once.
func (c *Config) Update(ctx context.Context, change func(latest Entry) (any, error)) (Entry, error) {
	if known, _ := c.snapshot(); !known.contiguous || !c.isStored(ctx, known) {
		if err := c.find(ctx, known); err != nil {
			return Entry{}, err
		}
	}
	for {
		known, _ := c.snapshot()
		value, err := change(known.entry)
		if err != nil {
			return Entry{}, err
		}
		e, err := c.kv.Put(ctx, c.keyOf(known.number+1), value)
		if err != nil {
			return Entry{}, err
		}
		if c.isStored(ctx, known) {
			c.replace(known, configVersion{known.number + 1, e, known.contiguous || e.Created})
		} else if err := c.find(ctx, known); err != nil && !e.Created {
			// The cluster lost its state during the put, which may have left a gap in the new
			// state. If the put created a version and the search failed, follow searches again.
			return Entry{}, err
		}
		if e.Created {
			return e, nil
		}
	}
}

// isStored reports whether the store is known to still have a version.
func (c *Config) isStored(ctx context.Context, v configVersion) bool {
	if v.number == 0 {
		return true
	}
	e, err := c.kv.Get(ctx, c.keyOf(v.number))
	return err == nil && e.Rev == v.entry.Rev
}
