package bucket

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// A backup runs in a goroutine of the node, ahead of the client that fetches its pages. So its
// pause of transactions does not wait for the client, and ends even if the client is killed. That
// goroutine counts as an admitted request, so a clean stop leaves no pause behind.

// BackupPage is a part of a backup.
type BackupPage struct {
	// Outdated has the keys whose entries on earlier pages must be discarded.
	Outdated []paxos.Key
	Entries  []watch.Event
	// Lost is set on a page without other keys. Its key has a lost entry, which replaces those on
	// earlier pages.
	Lost *DamagedError
	// Weight is the approximate size in bytes.
	Weight int
	// Next is the cursor of the next page, or nil after the last page.
	Next []byte
}

const (
	// maxBackups is how many backups a node runs at a time.
	maxBackups = 16
	// backupIdleTime is how long a backup waits for the request for its next page.
	backupIdleTime = 30 * time.Second
)

// runningBackup is a backup whose last page has not been fetched.
type runningBackup struct {
	bucket *Bucket
	pages  *pageQueue
	cancel context.CancelFunc
	// idle ends the backup unless its next page is requested, which closes requested.
	idle      *time.Timer
	requested chan struct{}
}

// backups has the running backups of a node.
type backups struct {
	mu    sync.Mutex
	count int
	// waiting has those without a request, by the cursor of the next page. A cursor is random and
	// valid once, so a client that misses a page or changes its node cannot continue.
	waiting map[string]*runningBackup
}

// NextBackupPage returns the page of a backup at a cursor. An empty cursor starts a backup of some
// keys. Together the pages have all writes of each transaction or none. Any error ends the backup.
// It is ErrRefused if a node is too old for a pause.
func NextBackupPage(ctx context.Context, b *Bucket, some *Selection, cursor []byte) (BackupPage, error) {
	all := Shared[backups](b.store)
	var r *runningBackup
	var err error
	if len(cursor) == 0 {
		r, err = all.start(b, some)
	} else {
		r, err = all.take(b, string(cursor))
	}
	if err != nil {
		return BackupPage{}, err
	}
	page, isLast, err := r.pages.next(ctx)
	if err != nil || isLast {
		all.end(r)
		return page, b.store.explainTimeout(err)
	}
	page.Next = []byte(all.keep(r))
	return page, nil
}

func (all *backups) start(b *Bucket, some *Selection) (*runningBackup, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.count == maxBackups {
		return nil, fmt.Errorf("%w: the node runs %d backups; repeat the request when one has ended", status.ErrBusy, maxBackups)
	}
	if err := b.store.Gate.Enter(); err != nil {
		return nil, err
	}
	all.count++
	ctx, cancel := context.WithCancel(b.store.Driver.Context())
	r := &runningBackup{bucket: b, pages: newPageQueue(), cancel: cancel}
	go func() {
		defer b.store.Gate.Leave()
		r.pages.close(runBackup(ctx, b, some, r.pages))
	}()
	return r, nil
}

// keep makes a backup wait for the request with the returned cursor.
func (all *backups) keep(r *runningBackup) (cursor string) {
	cursor = rand.Text()
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.waiting == nil {
		all.waiting = make(map[string]*runningBackup)
	}
	all.waiting[cursor] = r
	r.idle, r.requested = time.NewTimer(backupIdleTime), make(chan struct{})
	go all.endUnlessRequested(r.bucket, cursor, r.idle.C, r.requested)
	return cursor
}

// endUnlessRequested ends the backup that waits for a cursor after its idle time, or when the node
// begins to refuse requests.
func (all *backups) endUnlessRequested(b *Bucket, cursor string, idle <-chan time.Time, requested <-chan struct{}) {
	select {
	case <-requested:
		return
	case <-idle:
	case <-b.store.Gate.Closed():
	}
	if r, err := all.take(b, cursor); err == nil {
		all.end(r)
	}
}

// take returns the backup that waits for a cursor.
func (all *backups) take(b *Bucket, cursor string) (*runningBackup, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.waiting[cursor]
	if r == nil || r.bucket.name != b.name {
		return nil, fmt.Errorf("%w: no backup on this node has that cursor", txn.ErrBackupInterrupted)
	}
	delete(all.waiting, cursor)
	close(r.requested)
	return r, nil
}

func (all *backups) end(r *runningBackup) {
	r.cancel()
	all.mu.Lock()
	defer all.mu.Unlock()
	all.count--
}
