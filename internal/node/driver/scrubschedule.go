package driver

import (
	"hash/crc32"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk"
)

// DefaultScrubInterval is the default of Options.ScrubInterval.
const DefaultScrubInterval = 7 * 24 * time.Hour

const (
	// scrubStepBytes is roughly what one call of disk.Repairer.Scrub verifies.
	scrubStepBytes = 1 << 20
	// slowestScrubStep is the pause after a step of a scrub that has ample time.
	slowestScrubStep = 500 * time.Millisecond
	// periodicPauseFactor and requestedPauseFactor are the smallest ratios of a pause to the step
	// before it. Requests that load the disk or the CPU lengthen the steps, and thus the pauses.
	periodicPauseFactor, requestedPauseFactor = 9, 3
	// minScrubPause and maxScrubPause bound the result of these factors.
	minScrubPause, maxScrubPause = time.Millisecond, 10 * time.Second
	// overdueGrace is how long after its interval a scrub is reported as overdue.
	overdueGrace = time.Hour
)

// scrubSchedule decides when the scrubs of a directory begin, and how fast they run. It derives
// that from the disk.Condition, so a restart postpones nothing.
type scrubSchedule struct {
	interval time.Duration
	// beginAge is the age of the last scrub at which the next one begins.
	beginAge time.Duration
	// last is the latest result of lastScrubbed, and lastMonotonic its monotonic time.
	last          time.Time
	lastMonotonic time.Duration
}

// instant is a reading of the wall clock and of a monotonic one.
type instant struct {
	wall      time.Time
	monotonic time.Duration
}

// newScrubSchedule returns a schedule whose scrubs begin in the third quarter of the interval. The
// node's name selects the time, so that members that started together do not scrub together.
func newScrubSchedule(node string, interval time.Duration) scrubSchedule {
	const offsets = 1021
	offset := time.Duration(crc32.ChecksumIEEE([]byte(node)) % offsets)
	return scrubSchedule{interval: interval, beginAge: interval/2 + interval/4/offsets*offset}
}

// lastScrubbed returns when the current interval began.
func lastScrubbed(c *disk.Condition) time.Time {
	if c.Completed.Ended.IsZero() {
		return c.Since
	}
	return c.Completed.Ended
}

// age returns the time since lastScrubbed. It takes the clock that has advanced more, because the
// wall clock may be set back, and the monotonic one stops while the machine is suspended.
func (s *scrubSchedule) age(now instant, c *disk.Condition) time.Duration {
	last := lastScrubbed(c).Round(0)
	age := now.wall.Sub(last)
	if !last.Equal(s.last) {
		s.last, s.lastMonotonic = last, now.monotonic-min(max(age, 0), s.interval)
		if age < -s.interval/16 { // the clock was set back while the node was down, so the age is unknown
			s.lastMonotonic -= s.beginAge
		}
	}
	return max(age, now.monotonic-s.lastMonotonic)
}

// untilDue returns the time until the next scrub must begin, which may be negative.
func (s *scrubSchedule) untilDue(now instant, c *disk.Condition) time.Duration {
	age := s.age(now, c)
	if !hasNewIncident(now, c) {
		return s.beginAge - age
	}
	// Bad sectors come in groups, so an incident is followed by a scrub. If the last one had the
	// same cause, the next waits, because a failing disk would otherwise be scrubbed continuously.
	rest := s.interval / 7
	if hasIncident(c, c.Completed.Began.Add(-rest), c.Completed.Ended) {
		return rest - age
	}
	return 0
}

// hasNewIncident reports whether damage was found after the last complete scrub. It ignores times
// in the future, which no scrub could follow.
func hasNewIncident(now instant, c *disk.Condition) bool {
	return hasIncident(c, c.Completed.Ended, now.wall)
}

func hasIncident(c *disk.Condition, after, until time.Time) bool {
	return slices.ContainsFunc(c.Incidents, func(at time.Time) bool { return at.After(after) && !at.After(until) })
}

// pause returns the delay after a step of a periodic scrub. It spreads the remaining steps over the
// time until nine tenths of the interval.
func (s *scrubSchedule) pause(now instant, c *disk.Condition, step time.Duration) time.Duration {
	shortest := pauseAfter(step, periodicPauseFactor)
	if hasNewIncident(now, c) {
		return shortest
	}
	left := s.interval/10*9 - s.age(now, c)
	spread := left/time.Duration(c.Running.Remaining/scrubStepBytes+1) - step
	return max(min(spread, slowestScrubStep), shortest)
}

// pauseAfter returns the shortest delay after a step.
func pauseAfter(step, factor time.Duration) time.Duration {
	return min(max(factor*step, minScrubPause), maxScrubPause)
}

// isOverdue reports whether the interval was missed.
func (s *scrubSchedule) isOverdue(now instant, c *disk.Condition) bool {
	return s.age(now, c)-overdueGrace > s.interval
}
