package web

import (
	"sync"
	"time"
)

// maxLoggedLines is how many lines of one message are logged per logPeriod. Each subject has at
// most one of them, so a client that retries does not hide the others.
const maxLoggedLines, logPeriod = 10, 10 * time.Second

// logLimit bounds the rate of a log message that clients cause. The zero value is ready for use.
type logLimit struct {
	mu sync.Mutex
	// logged has the subjects that were logged in the period that ends at periodEnd.
	logged    map[string]bool
	periodEnd time.Time
	// omitted counts the lines that were not logged since the last one.
	omitted int
}

// admit reports whether to log a line about a subject, and how many were omitted before it.
func (l *logLimit) admit(subject string, now time.Time) (omitted int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !now.Before(l.periodEnd) {
		l.logged, l.periodEnd = make(map[string]bool), now.Add(logPeriod)
	}
	if l.logged[subject] || len(l.logged) == maxLoggedLines {
		l.omitted++
		return 0, false
	}
	l.logged[subject] = true
	omitted, l.omitted = l.omitted, 0
	return omitted, true
}
