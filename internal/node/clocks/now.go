package clocks

import (
	"context"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxFreshAge is how long a sample is fresh. Now reads a clock again after half of it, so that
	// frequent calls do not wait.
	maxFreshAge = time.Second
	// maxDisagreement is how far the clocks that Now has not read may be able to move the quorum's
	// time.
	maxDisagreement = 100 * time.Millisecond
	// readPatience is how long Now waits for a member whose clock would decide between the others.
	readPatience = time.Second
	// recheckInterval is the delay after which Now checks again although no read has completed, and
	// repeats a failed read.
	recheckInterval = 50 * time.Millisecond
)

// Now returns an upper bound of the time that the clocks of a quorum have reached, from which a
// duration can count. Unlike QuorumTime, it never substitutes the local clock for an unread one,
// and does not rely on old samples while the members reply. It blocks until it has read enough
// clocks, or returns the cause of ctx.
func (e *Estimator) Now(ctx context.Context) (time.Time, error) {
	for {
		now, known, read := e.tryNow()
		if known {
			return now, nil
		}
		select {
		case <-read:
		case <-time.After(recheckInterval):
		case <-ctx.Done():
			return time.Time{}, context.Cause(ctx)
		}
	}
}

// Predict returns what Now is likely to return, by samples of any age, if Now would have to wait.
// It starts the reads for Now, with which the caller must check the prediction. It returns false if
// Now would not wait, or if the samples disagree.
func (e *Estimator) Predict() (_ time.Time, ok bool) {
	_, known, _ := e.tryNow()
	cfg := e.config.Membership()
	if known || cfg == nil {
		return time.Time{}, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	all := e.bounds(cfg, time.Now(), (*clock).isSampled)
	return all.latest, all.decided
}

// tryNow starts the reads that Now needs, and returns its result if that is known. read is closed
// when the next read has ended.
func (e *Estimator) tryNow() (_ time.Time, known bool, read <-chan struct{}) {
	cfg, conns := e.config.Membership(), e.config.Connections()
	e.mu.Lock()
	defer e.mu.Unlock()
	if cfg == nil || len(cfg.Seats) == 0 {
		return time.Time{}, false, e.sampled
	}
	now := time.Now()
	awaited := false
	for _, seat := range cfg.Seats {
		name := seat.Node.Name
		if _, connected := conns[name]; !connected {
			continue
		}
		c := e.clockOf(name)
		backingOff := c.failed && now.Sub(c.asked) < recheckInterval
		if c.reads == 0 && !c.isYounger(now, maxFreshAge/2) && !backingOff {
			e.startRead(name, c, now)
		}
		awaited = awaited || c.reads > 0 && now.Sub(c.asked) < readPatience
	}
	fresh := e.boundsOfFreshSamples(cfg, now)
	if fresh.decided || awaited {
		return fresh.latest, fresh.decided, e.sampled
	}
	latest, known := e.withoutFreshQuorum(cfg, now)
	return latest, known, e.sampled
}

// withoutFreshQuorum is Now while members are unreachable, and the others are too few or disagree.
// It tries the old samples, and then the estimate of another member. The last resort is the latest
// time that the samples allow, because a lease that ends late is safe. It is called with mu held.
func (e *Estimator) withoutFreshQuorum(cfg *paxos.Config, now time.Time) (latest time.Time, known bool) {
	all := e.bounds(cfg, now, (*clock).isSampled)
	if all.decided {
		return all.latest, true
	}
	for _, seat := range cfg.Seats {
		c := e.members[seat.Node.Name]
		if c == nil || !c.isSampled() {
			continue
		}
		if c.knowsQuorum && c.isYounger(now, ReadTimeout) {
			return c.reportedBounds(now).latest, true
		}
		known = true
	}
	return all.latest, known
}

// quorumBounds is what some of the members' clocks show about the time of a quorum.
type quorumBounds struct {
	// latest is its upper bound if no other clock is ahead of all of these.
	latest time.Time
	// earliest is its lower bound, or zero if these are no quorum.
	earliest time.Time
	// decided reports that it is within maxDisagreement of latest, whatever the other clocks show.
	decided bool
}

// bounds evaluates the local clock, if this node is a member, and the samples that use accepts. It
// is called with mu held.
func (e *Estimator) bounds(cfg *paxos.Config, now time.Time, use func(*clock) bool) quorumBounds {
	var earliest, latest []time.Time
	var uncertainty time.Duration
	for _, seat := range cfg.Seats {
		switch c := e.members[seat.Node.Name]; {
		case seat.Node.Name == e.config.Name:
			earliest, latest = append(earliest, now.Round(0)), append(latest, now.Round(0))
		case c != nil && use(c):
			at := c.estimate(now)
			earliest, latest = append(earliest, at.Add(-c.uncertainty)), append(latest, at.Add(c.uncertainty))
			uncertainty = max(uncertainty, c.uncertainty)
		}
	}
	if len(latest) == 0 {
		return quorumBounds{}
	}
	slices.SortFunc(earliest, descending)
	quorum := min(cfg.Quorum(), len(cfg.Seats))
	b := quorumBounds{latest: reachedBy(cfg.Size, latest)}
	if len(earliest) >= quorum {
		b.earliest = earliest[quorum-1]
		b.decided = b.latest.Sub(b.earliest) <= maxDisagreement+2*uncertainty
	}
	return b
}

// boundsOfFreshSamples is bounds without the old samples. It is called with mu held.
func (e *Estimator) boundsOfFreshSamples(cfg *paxos.Config, now time.Time) quorumBounds {
	return e.bounds(cfg, now, func(c *clock) bool { return c.isYounger(now, maxFreshAge) })
}

func descending(a, b time.Time) int { return b.Compare(a) }

// reachedBy returns the time that a quorum of the clocks in a cluster of the given size has
// reached, given at least one reading, which it sorts. The unread clocks are assumed to show the
// latest reading. So are those of vacant seats: otherwise one slow clock would set the time during
// a resize, and the TTLs that count from it would be cut short when a spare fills the seat.
func reachedBy(size int, readings []time.Time) time.Time {
	slices.SortFunc(readings, descending)
	unread := size - len(readings)
	return readings[max(paxos.Quorum(size)-unread, 1)-1]
}

// ReportedQuorumTime returns the time that a quorum of the clocks in a report had reached, or the
// time of the reporting node if the report has no member's clock.
func ReportedQuorumTime(r status.Report) time.Time {
	var readings []time.Time
	for _, seat := range r.Seats {
		if peer, _ := r.Peer(seat.Node); peer.Doubt > 0 || seat.Node == r.Node {
			readings = append(readings, time.UnixMicro(r.Now+peer.Ahead))
		}
	}
	if len(readings) == 0 {
		return time.UnixMicro(r.Now)
	}
	return reachedBy(r.Size, readings)
}

func (c *clock) isSampled() bool { return !c.at.IsZero() }

// isYounger reports whether the sample is younger than age on both the monotonic and the wall
// clock. If only the latter has moved, the members' clocks may have been set too, or this machine
// was suspended.
func (c *clock) isYounger(now time.Time, age time.Duration) bool {
	return c.isSampled() && now.Sub(c.at) < age && now.Round(0).Sub(c.at.Round(0)).Abs() < age
}

// A Reading is a node's reply to the request clock. It has the keys of a status report.
type Reading struct {
	Node string `etf:"node"`
	// Now is the node's clock, in Unix microseconds.
	Now int64 `etf:"now"`
	// QuorumNow is the time of a quorum at that moment. It is 0 if the node's own samples do not
	// decide that, and from a node of release 0.3 or earlier.
	QuorumNow int64 `etf:"quorum_now"`
}

// Reading returns this node's reply to the request clock.
func (e *Estimator) Reading() Reading {
	cfg := e.config.Membership()
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	r := Reading{Node: e.config.Name, Now: now.UnixMicro()}
	if cfg == nil {
		return r
	}
	if b := e.bounds(cfg, now, (*clock).isSampled); b.decided {
		r.QuorumNow = b.latest.UnixMicro()
	}
	return r
}
