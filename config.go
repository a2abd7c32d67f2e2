package paxoskv

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// Config is a versioned value, such as a configuration. Each version is stored under its own permanent
// key, {config, Key, Version}. The highest version is the latest, and all nodes see the same versions
// in the same order.
//
// If the store loses versions, because the cluster was restored from a backup or the bucket was
// emptied, a running Config reverts to the latest version in the store, or to none.
//
// Deprecated: Old versions occupy memory as long as the cluster exists, and cannot be erased, because
// programs built with earlier versions of this package rely on them. Use one [Mutable] key with
// [Store.Update], [Store.Get] and [Store.Watch]. The example migrates a value.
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

// Config loads the latest version of the value named key and tracks new versions until ctx is canceled.
// Loading scans the keys of the bucket, but not their values.
//
// Deprecated: Use one [Mutable] key with [Store.Update], [Store.Get] and [Store.Watch]; see [Config].
func (s *Store) Config(ctx context.Context, key any) (*Config, error) {
	c := &Config{kv: s, key: key, changed: make(chan struct{})}
	if err := c.find(ctx, configVersion{}); err != nil {
		return nil, err
	}
	go c.follow(ctx)
	return c, nil
}

func (c *Config) keyOf(number int) any { return etf.Tuple{etf.Atom("config"), c.key, number} }

// find replaces known by the highest version in the store, and fills the gaps below that version.
func (c *Config) find(ctx context.Context, known configVersion) error {
	listed, err := c.list(ctx)
	if err != nil {
		return err
	}
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(listed))) {
		e, err := c.kv.Get(ctx, c.keyOf(number))
		if errors.Is(err, ErrNotFound) {
			delete(listed, number)
			continue
		} else if err != nil {
			return err
		}
		highest := configVersion{number: number, entry: e}
		if err := c.fill(ctx, highest, listed); err != nil {
			return err
		}
		c.replace(known, highest)
		return nil
	}
	c.replace(known, configVersion{})
	return nil
}

// list returns the numbers of all versions, and perhaps of some that were erased or never chosen.
func (c *Config) list(ctx context.Context) (map[int]bool, error) {
	listed := make(map[int]bool)
	err := c.kv.visitKeys(ctx, etf.Tuple{etf.Atom("config"), c.key}, func(key term.Raw) {
		var parts [3]any
		if term.DecodeInto(key, &parts) == nil {
			switch number := parts[2].(type) {
			case int:
				listed[number] = true
			case int64:
				listed[int(number)] = true
			}
		}
	})
	maps.DeleteFunc(listed, func(number int, _ bool) bool { return number < 1 })
	return listed, err
}

// maxConfigGaps is how many missing versions are filled at most.
const maxConfigGaps = 10_000

// fill gives the missing versions the value of the highest one. Running programs wait for the
// version after their own, so they would never pass a gap. It fills from the top, so that they
// pass all gaps at once.
func (c *Config) fill(ctx context.Context, highest configVersion, listed map[int]bool) error {
	if highest.number-len(listed) > maxConfigGaps {
		return nil
	}
	for number := highest.number - 1; number > 0; number-- {
		if listed[number] {
			continue
		}
		if _, err := c.kv.putUntilDecided(ctx, c.keyOf(number), term.Raw(highest.entry.Raw)); errors.Is(err, ErrIndeterminate) {
			// A filler does not change the value, whether it was chosen or not.
			return cmp.Or(context.Cause(ctx), c.kv.Err(), ErrNoQuorum)
		} else if err != nil {
			return err
		}
	}
	return nil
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

// awaitChange watches the latest version and its successor. It returns when the latest version may have
// been lost, or the successor has been chosen.
func (c *Config) awaitChange(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	known, changed := c.snapshot()
	var own <-chan Event
	if known.number > 0 {
		var err error
		if own, err = c.kv.Watch(ctx, c.keyOf(known.number)); err != nil {
			return err
		}
		if currentRev(own) != known.entry.Rev {
			return c.find(ctx, known)
		}
	}
	next, err := c.kv.Watch(ctx, c.keyOf(known.number+1))
	if err != nil {
		return err
	}
	for {
		select {
		case <-changed:
			return nil
		case e, open := <-own:
			if !open || e.Kind == Missed || e.Kind == Erased {
				return nil
			}
		case e, open := <-next:
			if e.Kind == Chosen {
				c.replace(known, configVersion{known.number + 1, e.Entry, known.contiguous})
			}
			if !open || e.Kind == Missed || e.Kind == Chosen {
				return nil
			}
		}
	}
}

// currentRev reads a watch of one key up to Current, and returns the rev of its entry, or zero.
func currentRev(events <-chan Event) (rev Rev) {
	for e := range events {
		switch e.Kind {
		case Chosen:
			rev = e.Rev
		case Erased, Missed:
			rev = Rev{}
		case Current:
			return rev
		}
	}
	return rev
}

// Latest returns the latest version known to this node, and a channel that is closed when that version
// is superseded. It never blocks. While the store has no version, as before the first Set, the entry's
// Rev is zero.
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
			// The cluster lost its state during the put, which may have left a gap in the new state. If
			// the put created a version and the search failed, follow searches again.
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
