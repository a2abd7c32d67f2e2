package clocks

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxReportError bounds how far Reading.QuorumNow is ahead of the time of the quorum.
	maxReportError = maxDisagreement + ReadTimeout
	// lateReadPatience is how much longer than Now the lower bound waits for a reply. A sample
	// counts from the middle of its round trip, so a later one would not be fresh.
	lateReadPatience = 2*maxFreshAge - readPatience
)

// Bounds is like Now, but also returns a time that the clocks of a quorum have certainly reached.
// That is zero if too few members have replied.
func (e *Estimator) Bounds(ctx context.Context) (reached, latest time.Time, err error) {
	latest, err = e.Now(ctx)
	cfg := e.config.Membership()
	if err != nil || cfg == nil {
		return time.Time{}, latest, err
	}
	e.mu.Lock()
	fresh := e.freshBounds(cfg)
	e.mu.Unlock()
	if fresh.earliest.IsZero() {
		start := time.Now()
		fresh = e.awaitLowerBound(ctx, cfg)
		latest = later(latest.Add(time.Since(start)), fresh.latest) // Now has used old samples
	}
	return fresh.earliest, later(latest, fresh.earliest), nil // the latter was calculated later
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// awaitLowerBound waits for the reads in flight. Otherwise a node with a high latency to the quorum
// would rarely have a lower bound, and its timers and alarms would be late. The report in the first
// reply does not end the wait, because it may be from old samples.
func (e *Estimator) awaitLowerBound(ctx context.Context, cfg *paxos.Config) quorumBounds {
	ctx, cancel := context.WithTimeout(ctx, lateReadPatience)
	defer cancel()
	for {
		e.mu.Lock()
		b, isReading, read := e.freshBounds(cfg), e.isReading(), e.sampled
		e.mu.Unlock()
		if b.decided || !isReading || ctx.Err() != nil {
			return b
		}
		select {
		case <-read:
		case <-ctx.Done():
		}
	}
}

// isReading reports whether a read is in flight. It is called with mu held.
func (e *Estimator) isReading() bool {
	for _, c := range e.members {
		if c.reads > 0 {
			return true
		}
	}
	return false
}

// freshBounds uses only fresh samples, because a clock may have been set back since an older one.
// It returns both bounds or neither, and is called with mu held.
func (e *Estimator) freshBounds(cfg *paxos.Config) quorumBounds {
	now := time.Now()
	if b := e.boundsOfFreshSamples(cfg, now); !b.earliest.IsZero() {
		return b
	}
	for _, seat := range cfg.Seats { // this node may reach the quorum only through a relay
		if c := e.members[seat.Node.Name]; c != nil && c.isYounger(now, maxFreshAge) && c.knowsQuorum {
			return c.reportedBounds(now)
		}
	}
	return quorumBounds{}
}

// reportedBounds extrapolates the time of a quorum that a member has reported, if it knowsQuorum.
func (c *clock) reportedBounds(now time.Time) quorumBounds {
	reported := c.estimate(now).Add(c.quorumAhead)
	return quorumBounds{
		earliest: reported.Add(-c.uncertainty - maxReportError),
		latest:   reported.Add(c.uncertainty),
	}
}
