package driver

import (
	"fmt"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
)

const (
	// scrubCheckInterval is the longest time before the scrubber notices an incident or a change of
	// the clock, or repeats a step that has failed.
	scrubCheckInterval = time.Minute
	// rejoinCheckInterval is the time between two checks whether a node has rejoined.
	rejoinCheckInterval = time.Second
	// scrubLogInterval is the shortest time between two log lines about periodic scrubs.
	scrubLogInterval = time.Minute
)

// scrubber runs the scrubs of a data directory, in a goroutine of its own. Nothing waits for that
// goroutine, so a read that hangs delays neither a request nor a stop.
type scrubber struct {
	driver *Driver
	disk   disk.Repairer
	// lostState is the disk's LostState after the load.
	lostState error
	// startedAt is the origin of the monotonic times.
	startedAt time.Time
	// wake signals a request.
	wake chan struct{}
	// nextLogAt is the earliest monotonic time of the next line about a periodic scrub.
	nextLogAt time.Duration

	// mu protects the following fields. It is not held during a call of the disk.
	mu       sync.Mutex
	schedule scrubSchedule
	// requested counts the requests. A scrub has begun after the first begun of them, and one has
	// completed after the first served.
	requested, begun, served uint64
	// failure is the error of the last step, or "".
	failure string
}

// startScrubber starts the scrubs of a loaded store, if it supports them.
func (d *Driver) startScrubber(s disk.Store, interval time.Duration) {
	repairer := repairerOf(s)
	if repairer == nil {
		return
	}
	if interval <= 0 {
		interval = DefaultScrubInterval
	}
	x := &scrubber{driver: d, disk: repairer, lostState: repairer.LostState(), wake: make(chan struct{}, 1),
		startedAt: time.Now(), schedule: newScrubSchedule(d.name, interval)}
	d.scrubber.Store(x)
	go x.run()
}

// Scrub begins a scrub in the place of any running one, and runs it faster than a periodic one. It
// does not wait: status.Scrubs.Requested is set until the scrub is complete. An in-memory node
// returns ErrRefused.
func (d *Driver) Scrub() error {
	if err := d.Err(); err != nil {
		return err
	}
	s := d.scrubber.Load()
	if s == nil {
		return fmt.Errorf("%w: this node has no data directory to scrub", status.ErrRefused)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requested++
	wakeUp(s.wake)
	return nil
}

// run returns when the driver has stopped. It first waits until a node that has lost its state has
// written its new member ID, because its files must not change before.
func (s *scrubber) run() {
	for s.disk.LostState() != nil {
		if !s.sleep(rejoinCheckInterval) {
			return
		}
	}
	for s.sleep(s.advance()) {
	}
}

// sleep waits for a delay or a request, and reports whether the driver is still running.
func (s *scrubber) sleep(delay time.Duration) bool {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.wake:
	case <-s.driver.Ended():
	}
	return s.driver.Err() == nil
}

// advance makes a step if a scrub is running or due, and returns the delay before the next call.
func (s *scrubber) advance() time.Duration {
	switch wait, begins := s.plan(); {
	case begins:
		s.disk.BeginScrub()
	case wait > 0:
		return min(wait, scrubCheckInterval)
	}
	began := time.Now()
	err := s.disk.Scrub()
	step := time.Since(began)
	s.driver.repairNewDamage(s.disk) // now, so that the report of a complete scrub counts it
	return s.endStep(step, err)
}

// plan returns the time until the next step, and whether a new scrub begins with it.
func (s *scrubber) plan() (wait time.Duration, begins bool) {
	now, c := s.condition()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.begun < s.requested:
		s.begun = s.requested
		return 0, true
	case !c.Running.Began.IsZero() || s.served < s.begun:
		return 0, false
	}
	wait = s.schedule.untilDue(now, &c)
	return wait, wait <= 0
}

// endStep records the result of a step, and returns the pause after it.
func (s *scrubber) endStep(step time.Duration, err error) time.Duration {
	now, c := s.condition()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		if s.failure == "" && s.driver.Err() == nil {
			s.driver.Logger().Warn("the scrub cannot continue, and retries every minute; check the disk", "err", err)
		}
		s.failure = err.Error()
		return scrubCheckInterval
	}
	s.failure = ""
	isRequested := s.served < s.begun
	if c.Running.Began.IsZero() {
		s.served = s.begun
		if isRequested || now.monotonic >= s.nextLogAt {
			s.nextLogAt = now.monotonic + scrubLogInterval
			s.logEnd(c.Completed)
		}
	}
	if isRequested {
		return pauseAfter(step, requestedPauseFactor)
	}
	return s.schedule.pause(now, &c, step)
}

func (s *scrubber) logEnd(done disk.Scrub) {
	log, message := s.driver.Logger().Info, "the scrub is complete"
	if done.Found > 0 {
		log, message = s.driver.Logger().Warn, "the scrub is complete, and has found damage"
	}
	log(message, "verified", status.FormatBytes(done.Verified), "found", done.Found,
		"took", done.Ended.Sub(done.Began).Round(time.Second))
}

// condition returns the condition of the disk, and a time that is not before any in it.
func (s *scrubber) condition() (instant, disk.Condition) {
	c, now := s.disk.Condition(), time.Now()
	return instant{now.Round(0), now.Sub(s.startedAt)}, c
}

// report returns the state of the scrubs, and the number of recent incidents.
func (s *scrubber) report() (r status.Scrubs, incidents int) {
	s.mu.Lock()
	r.Requested, r.Error = s.served < s.requested, s.failure // first, so that Completed is not an earlier scrub
	s.mu.Unlock()
	now, c := s.condition()
	r.Running, r.Completed = scrubReport(c.Running), scrubReport(c.Completed)
	for _, at := range c.Incidents {
		if now.wall.Sub(at).Abs() <= status.IncidentPeriod {
			incidents++
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r.Interval, r.Overdue = max(s.schedule.interval.Milliseconds(), 1), s.schedule.isOverdue(now, &c)
	return r, incidents
}

func scrubReport(s disk.Scrub) status.Scrub {
	r := status.Scrub{Verified: s.Verified, Remaining: s.Remaining, Found: s.Found}
	if !s.Began.IsZero() {
		r.Began = s.Began.UnixMilli()
	}
	if !s.Ended.IsZero() {
		r.Ended = s.Ended.UnixMilli()
	}
	return r
}
