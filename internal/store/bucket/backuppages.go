package bucket

import (
	"context"
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// maxQueuedBytes is how far a backup runs ahead of its client, and maxPausedBytes how far while
// transactions wait.
const maxQueuedBytes, maxPausedBytes = 2 * pageBytes, 32 * pageBytes

// pageQueue passes the pages of a backup from its goroutine to one request at a time.
type pageQueue struct {
	// added and removed wake the request and the goroutine.
	added, removed chan struct{}

	mu    sync.Mutex
	pages []BackupPage
	// lastKeys has the keys of the last page, because a page has a key only once.
	lastKeys map[paxos.Key]bool
	weight   int
	// pausedLimit is maxPausedBytes, except in tests.
	pausedLimit int
	// hasProgressed is set if a quorum has replied since the last request began.
	hasProgressed bool
	isClosed      bool
	err           error
}

func newPageQueue() *pageQueue {
	return &pageQueue{added: make(chan struct{}, 1), removed: make(chan struct{}, 1),
		lastKeys: make(map[paxos.Key]bool), pausedLimit: maxPausedBytes}
}

func wake(waiter chan<- struct{}) {
	select {
	case waiter <- struct{}{}:
	default:
	}
}

// queuedKeyBytes approximates the memory of a queued key, apart from its text and its value.
const queuedKeyBytes = 64

// add appends the states of keys: a live or lost entry, a tombstone or nil. areRepeated reports
// that earlier pages may have the keys.
func (q *pageQueue) add(keys []paxos.Key, entries []*paxos.Entry, areRepeated bool) {
	defer wake(q.added)
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, key := range keys {
		e := entries[i]
		if !e.Live() && !areRepeated {
			continue
		}
		if e.IsLost() {
			lost := BackupPage{Lost: new(DamagedError).With(key, e), Weight: queuedKeyBytes + len(key)}
			q.pages, q.weight = append(q.pages, lost), q.weight+lost.Weight
			continue
		}
		page, weight := q.pageFor(key), queuedKeyBytes
		if areRepeated {
			page.Outdated, weight = append(page.Outdated, key), weight+len(key)
		}
		if e.Live() {
			page.Entries, weight = append(page.Entries, watch.EventOf(key, e)), weight+len(key)+e.Weight()
		}
		page.Weight += weight
		q.weight += weight
	}
}

// pageFor returns the page to which a key is added.
func (q *pageQueue) pageFor(key paxos.Key) *BackupPage {
	if n := len(q.pages); n == 0 || q.pages[n-1].Lost != nil || q.pages[n-1].Weight >= pageBytes || len(q.lastKeys) >= MaxPageSize || q.lastKeys[key] {
		q.pages = append(q.pages, BackupPage{})
		clear(q.lastKeys)
	}
	q.lastKeys[key] = true
	return &q.pages[len(q.pages)-1]
}

// awaitRoom waits until the queued pages weigh less than their limit.
func (q *pageQueue) awaitRoom(ctx context.Context, isPaused bool) error {
	for {
		q.mu.Lock()
		limit := maxQueuedBytes
		if isPaused {
			limit = q.pausedLimit
		}
		hasRoom := q.weight < limit
		q.mu.Unlock()
		if hasRoom {
			return nil
		}
		select {
		case <-q.removed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (q *pageQueue) recordProgress() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.hasProgressed = true
}

// close records the result of the backup.
func (q *pageQueue) close(err error) {
	defer wake(q.added)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.isClosed, q.err = true, err
}

// next waits for a page. If ctx is done while the backup passes keys that it does not select, it
// returns an empty page instead of an error.
func (q *pageQueue) next(ctx context.Context) (page BackupPage, isLast bool, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.hasProgressed = false
	for len(q.pages) == 0 && !q.isClosed && ctx.Err() == nil {
		q.mu.Unlock()
		select {
		case <-q.added:
		case <-ctx.Done():
		}
		q.mu.Lock()
	}
	switch {
	case q.err != nil:
		return BackupPage{}, false, q.err
	case len(q.pages) > 0:
		page, q.pages[0] = q.pages[0], BackupPage{}
		q.pages, q.weight = q.pages[1:], q.weight-page.Weight
		wake(q.removed)
	case !q.isClosed && !q.hasProgressed:
		return BackupPage{}, false, context.Cause(ctx)
	}
	return page, q.isClosed && len(q.pages) == 0, nil
}
