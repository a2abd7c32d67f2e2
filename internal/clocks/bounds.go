package clocks

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxReportError bounds how far Reading.QuorumNow is ahead of the time of the quorum.
const maxReportError = maxDisagreement + ReadTimeout

// Bounds is like Now, but also returns a time that the clocks of a quorum have certainly reached.
// That is zero if too few members have replied.
func (e *Estimator) Bounds(ctx context.Context) (reached, latest time.Time, err error) {
	latest, err = e.Now(ctx)
	if cfg := e.config.Membership(); err == nil && cfg != nil {
		reached = e.reached(cfg)
	}
	if reached.After(latest) { // it was calculated later
		latest = reached
	}
	return reached, latest, err
}

// reached uses only fresh samples, because a clock may have been set back since an older one.
func (e *Estimator) reached(cfg *paxos.Config) time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	isFresh := func(c *clock) bool { return c.isYounger(now, maxFreshAge) }
	if b := e.bounds(cfg, now, isFresh); !b.earliest.IsZero() {
		return b.earliest
	}
	for _, seat := range cfg.Seats { // this node may reach the quorum only through a relay
		if c := e.members[seat.Node.Name]; c != nil && isFresh(c) && c.knowsQuorum {
			return c.estimate(now).Add(c.quorumAhead - c.uncertainty - maxReportError)
		}
	}
	return time.Time{}
}
