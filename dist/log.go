package dist

import (
	"context"
	"log/slog"
	"regexp"
	"sync"
	"time"
)

// linesPerSecond limits the rate of log lines that peers can trigger.
const linesPerSecond = 10

// limiter is a slog.Handler that passes linesPerSecond records per second and drops the rest.
type limiter struct {
	slog.Handler
	quota *logQuota
}

// logQuota counts the log lines left in the current second.
type logQuota struct {
	mu     sync.Mutex
	second int64
	left   int
}

func limit(h slog.Handler) slog.Handler { return limiter{h, &logQuota{}} }

func (l limiter) Handle(ctx context.Context, r slog.Record) error {
	if !l.quota.spend(r.Time) {
		return nil
	}
	return l.Handler.Handle(ctx, r)
}

// spend uses one line of the current second's quota, and reports whether one was left.
func (b *logQuota) spend(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if second := now.Unix(); second != b.second {
		b.second, b.left = second, linesPerSecond
	}
	if b.left == 0 {
		return false
	}
	b.left--
	return true
}

// transientConnection is how long an unsolicited inbound connection must last to be logged at info
// level. Commands such as "paxoskv get" connect briefly and often.
const transientConnection = 5 * time.Second

// logUp logs the connection: immediately if this node dialed or requested the peer, otherwise after
// transientConnection. It returns the function that logs the disconnection.
func (c *connection) logUp() (down func()) {
	up := func() {
		c.wire.log.Info("connection up", "peer", c.peer.Name, "address", c.peer.Address, "dialed", c.peer.Dialed)
	}
	later := func() bool { return false }
	if c.peer.Dialed || c.wire.isRequested(c.peer.Name) {
		up()
	} else {
		later = time.AfterFunc(transientConnection, up).Stop
	}
	return func() {
		level := slog.LevelInfo
		if later() {
			level = slog.LevelDebug
		}
		c.wire.log.Log(context.Background(), level, "connection down", "peer", c.peer.Name, "reason", context.Cause(c.ctx))
	}
}

// variableParts matches what varies between occurrences of the same error: port numbers, and the
// current time in a certificate expiry error.
var variableParts = regexp.MustCompile(`:\d+\b|current time \S+`)

// errorKey returns the error's text without its variable parts, for deduplicating log lines.
func errorKey(err error) string { return variableParts.ReplaceAllString(err.Error(), "") }
