package web

import (
	"context"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// maxSessions is the budget for the live sessions that a node has opened. Tests lower it.
var maxSessions = 16384

const (
	// recountInterval is the time between two recounts that no request waits for.
	recountInterval = 10 * time.Second
	// After a recount, the next one waits recountPause times its duration, up to maxRecountDelay.
	// That bounds the load that a client causes by retrying at the limit.
	recountPause, maxRecountDelay = 4, time.Second
)

// sessionCount keeps a claim for each live session that the node has opened. Any node may renew or
// close a session, so only a recount, which reads the sessions from a quorum, shows which have
// ended.
type sessionCount struct {
	store  *bucket.Store
	budget *budget.Budget

	mu     sync.Mutex
	claims map[sessionID]*budget.Claim
	// isRecounting is set while the goroutine of recountPeriodically runs.
	isRecounting bool

	// locked is a mutex for the fields below, which a request can stop waiting for.
	locked chan struct{}
	// recounted is when the last complete recount began, and next is when another one may.
	recounted, next time.Time
}

type sessionID struct{ bucket, id string }

func newSessionCount(store *bucket.Store, b *budget.Budget) *sessionCount {
	return &sessionCount{store: store, budget: b, claims: make(map[sessionID]*budget.Claim), locked: make(chan struct{}, 1)}
}

// open calls start if the budget admits another session, and counts the one that it returns.
func (c *sessionCount) open(ctx context.Context, by budget.Client, b *bucket.Bucket, start func() (*coord.Session, error)) (*coord.Session, error) {
	held := c.budget.NewClaim(by)
	if !held.TryGrow(1) {
		c.recount(ctx)
	}
	if err := held.Grow(1); err != nil {
		return nil, err
	}
	s, err := start()
	if err != nil {
		held.Release()
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.claims[sessionID{b.Name(), s.ID}] = held
	if !c.isRecounting {
		c.isRecounting = true
		go c.recountPeriodically()
	}
	return s, nil
}

// forget releases the claims of sessions that have ended, if it has them.
func (c *sessionCount) forget(bucketName string, ids ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		if held := c.claims[sessionID{bucketName, id}]; held != nil {
			held.Release()
			delete(c.claims, sessionID{bucketName, id})
		}
	}
}

// recountPeriodically keeps the metrics current, until no session is left or the store stops.
func (c *sessionCount) recountPeriodically() {
	for isNeeded := true; isNeeded && sleep.For(c.store.Driver.Context(), recountInterval); {
		ctx, cancel := context.WithTimeout(c.store.Driver.Context(), defaultTimeout)
		c.recount(ctx)
		cancel()
		c.mu.Lock()
		isNeeded = len(c.claims) > 0
		c.isRecounting = isNeeded
		c.mu.Unlock()
	}
}

// recount forgets the sessions that have ended before the call, unless ctx is done first.
// Concurrent calls share one pass.
func (c *sessionCount) recount(ctx context.Context) {
	called := time.Now()
	select {
	case c.locked <- struct{}{}:
		defer func() { <-c.locked }()
	case <-ctx.Done():
		return
	}
	if c.recounted.After(called) || !sleep.For(ctx, time.Until(c.next)) {
		return
	}
	began := time.Now()
	for name, ids := range c.idsByBucket() {
		if b := c.store.Bucket(name); b != nil { // otherwise this node cannot serve them
			ids = coord.EndedSessions(ctx, b, ids)
		}
		c.forget(name, ids...)
	}
	if ctx.Err() == nil {
		c.recounted = began
	}
	c.next = time.Now().Add(min(recountPause*time.Since(began), maxRecountDelay))
}

func (c *sessionCount) idsByBucket() map[string][]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	ids := make(map[string][]string)
	for s := range c.claims {
		ids[s.bucket] = append(ids[s.bucket], s.id)
	}
	return ids
}
