package web

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// entryID identifies an entry for one client, so that none waits for the claims of another. key is
// encoded.
type entryID struct {
	client, bucket, key string
	rev                 paxos.Rev
}

// sharedEntry is an entry that the reads and watches of a client are sending. It is formatted once,
// and counted once, for all of them.
type sharedEntry struct {
	key   term.Raw
	entry *paxos.Entry
	// users and event are guarded by memory.mu. event counts the entry itself, once a watch sends
	// it.
	users int
	event *budget.Claim
	// lock protects the fields below. It is a channel, so that a request can stop waiting for it.
	lock    chan struct{}
	text    *keyEntry
	account account
}

// share returns the shared state of a live entry, which lasts until the accounts of all its users
// are closed.
func (a *account) share(b *bucket.Bucket, key term.Raw, e *paxos.Entry) *sharedEntry {
	id := entryID{client: a.client.Name, bucket: b.Name(), key: string(key), rev: e.Rev}
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.shared[id]
	if s == nil {
		s = &sharedEntry{key: key, entry: e, event: a.events.NewClaim(a.client), lock: make(chan struct{}, 1)}
		a.shared[id] = s
	}
	s.users++
	a.releases = append(a.releases, func() { a.unshare(id, s) })
	return s
}

func (m *memory) unshare(id entryID, s *sharedEntry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.users--
	if s.users == 0 {
		delete(m.shared, id)
		s.event.Release()
		s.account.close()
	}
}

// formatShared is formatEntry for an entry that other requests may be sending too.
func (a *account) formatShared(b *bucket.Bucket, key term.Raw, e *paxos.Entry) (keyEntry, error) {
	if e == nil {
		return a.formatEntry(key, nil)
	}
	return a.textOfShared(a.share(b, key, e))
}

// shareEvent is share for a watch. It also counts the entry, and does not wait for that: the entry
// is in memory already, and the store may have replaced it.
func (a *account) shareEvent(b *bucket.Bucket, key term.Raw, e *paxos.Entry) (*sharedEntry, error) {
	s := a.share(b, key, e)
	a.mu.Lock()
	isCounted := s.event.TryGrow(len(key) + e.Weight())
	a.mu.Unlock()
	if !isCounted {
		return s, a.events.Refuse(a.client)
	}
	return s, nil
}

// formatEvent is formatShared for a watch.
func (a *account) formatEvent(b *bucket.Bucket, key term.Raw, e *paxos.Entry) (keyEntry, error) {
	s, err := a.shareEvent(b, key, e)
	if err != nil {
		return keyEntry{}, err
	}
	return a.textOfShared(s)
}

// textOfShared formats an entry unless another user has. If that user fails, the next one tries.
func (a *account) textOfShared(s *sharedEntry) (keyEntry, error) {
	expired := time.NewTimer(a.patience)
	defer expired.Stop()
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	case <-expired.C:
		return keyEntry{}, a.texts.Refuse(a.client)
	case <-a.ctx.Done():
		return keyEntry{}, context.Cause(a.ctx)
	}
	if s.text != nil {
		return *s.text, nil
	}
	s.account = account{memory: a.memory, ctx: a.ctx, client: a.client, patience: a.patience}
	text, err := s.account.formatEntry(s.key, s.entry)
	if err != nil {
		s.account.close()
		return text, err
	}
	s.text = &text
	return text, nil
}
