package clocks

import (
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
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

// A PauseDetector finds the pauses of a node, which calls NoteRunning with each sweep.
type PauseDetector struct {
	mu      sync.Mutex
	lastRun time.Time
	last    Pause
}

// NoteRunning records that the node runs, and returns the pause from which it has just resumed, or
// the zero Pause.
func (d *PauseDetector) NoteRunning(now time.Time) Pause {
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
