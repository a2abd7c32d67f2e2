package web

import (
	"net/http"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/internal/bucket"
)

// MaxWatches is the number of concurrent watches of a handler.
const MaxWatches = maxWatches

// SetWatchTimes changes the heartbeat interval and the stall timeout for a test that is not parallel.
func SetWatchTimes(t testing.TB, heartbeat, stall time.Duration) {
	oldHeartbeat, oldStall := heartbeatInterval, stallTimeout
	heartbeatInterval, stallTimeout = heartbeat, stall
	t.Cleanup(func() { heartbeatInterval, stallTimeout = oldHeartbeat, oldStall })
}

// MaxConnections is the number of open connections of a Server, and MaxHTTP2Connections of those with HTTP/2.
const MaxConnections, MaxHTTP2Connections = maxConnections, maxHTTP2Connections

// SetMaxSessions lowers the limit on sessions for a test that is not parallel.
func SetMaxSessions(t testing.TB, n int) {
	old := maxSessions
	maxSessions = n
	t.Cleanup(func() { maxSessions = old })
}

// MaxWaiters is the number of requests of a handler that may wait for locks.
const MaxWaiters = maxWaiters

type patterns []string

func (p *patterns) Handle(pattern string, _ http.Handler) { *p = append(*p, pattern) }

// Patterns returns the pattern of every route.
func Patterns(store *bucket.Store) []string {
	var all patterns
	(&service{store: store, memory: newMemory(0)}).serveAll(&all, Options{Profiles: true})
	return all
}

// Reasons returns the reason of each kind of error response.
func Reasons() []string {
	var reasons []string
	for _, f := range failures {
		reasons = append(reasons, f.reason)
	}
	return reasons
}
