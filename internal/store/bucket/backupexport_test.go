package bucket

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const MaxBackups = maxBackups

// IsPaused reports whether a backup makes the transactions of a bucket wait.
func IsPaused(t *testing.T, b *Bucket) bool {
	result, err := b.Run(t.Context(), paxos.Request{Kind: paxos.Get, Key: b.pauseKey}, driver.Retry)
	require.NoError(t, err)
	return result.Entry.Live()
}

// ExpireBackups lets the idle time of the waiting backups pass.
func ExpireBackups(s *Store) {
	all := Shared[backups](s)
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, r := range all.waiting {
		r.idle.Reset(0)
	}
}

// StallBackupsInPause makes the waiting backups block once their pause has begun, as they do behind
// a slow client. They do not expire before their next page is requested.
func StallBackupsInPause(s *Store) {
	all := Shared[backups](s)
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, r := range all.waiting {
		r.idle.Stop()
		r.pages.mu.Lock()
		r.pages.pausedLimit = 0
		r.pages.mu.Unlock()
	}
}
