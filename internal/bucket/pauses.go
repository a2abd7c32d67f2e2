package bucket

import (
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/ergoext"
)

const (
	// minPause is the shortest time without a sweep that counts as a pause of the node.
	minPause = ergoext.TickInterval * 3 / 2
	// backlogTime is how long a node may take to read the requests that arrived during a pause.
	backlogTime = 2 * time.Second
)

// A Pause encloses a time in which the node has not run. It is measured on the wall clock, which
// also advances while a machine is suspended.
type Pause struct{ From, To time.Time }

type pauseDetector struct {
	mu      sync.Mutex
	lastRun time.Time
	last    Pause
}

// RecentPause returns the pause from which the node has just resumed, or the zero Pause. A request
// that the node reads now may have been in its socket since then.
func (s *Store) RecentPause() Pause { return s.pauses.noteRunning(time.Now()) }

// noteRunning records that the node runs, and returns the result of RecentPause.
func (d *pauseDetector) noteRunning(now time.Time) Pause {
	now = now.Round(0)
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.lastRun.IsZero() && now.Sub(d.lastRun) >= minPause {
		d.last = Pause{d.lastRun, now}
	}
	d.lastRun = now
	if now.Sub(d.last.To).Abs() > backlogTime {
		return Pause{}
	}
	return d.last
}
