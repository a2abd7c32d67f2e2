package hosting

import (
	"slices"
	"time"
)

const (
	// fullPollFactor is the time between full polls in durations of such a poll, up to
	// maxFullPollInterval.
	fullPollFactor      = 20
	maxFullPollInterval = time.Minute
	// hintOverlap is the overlap of the polls for alarms. An instance that has covered a hint may
	// have exited without handling it.
	hintOverlap = time.Minute
)

// pollPlan decides where each poll for alarms or messages begins. A full poll begins at the first
// key. It is slow while a member is down, because deleted keys then stay in the others' indexes.
type pollPlan struct {
	// overlap is how far before the previous poll a partial one begins.
	overlap time.Duration
	// previous is the quorum's time at the last poll, and nextFull is when a full one is due.
	previous, nextFull time.Time
	// durations are those of the last full polls. Only the shortest counts, so a stall has no
	// effect.
	durations [3]time.Duration
}

// begin returns the time of the first hint to read. now is the time of the quorum.
func (p *pollPlan) begin(now time.Time, mustBeFull bool) int64 {
	previous := p.previous
	p.previous = now
	if mustBeFull || !now.Before(p.nextFull) || now.Before(previous) {
		return firstAlarmTime
	}
	return max(previous.Add(-p.overlap).UnixMilli(), firstAlarmTime)
}

// endFull records the duration of a full poll.
func (p *pollPlan) endFull(took time.Duration) {
	copy(p.durations[1:], p.durations[:])
	p.durations[0] = took
	p.nextFull = p.previous.Add(min(fullPollFactor*slices.Min(p.durations[:]), maxFullPollInterval))
}
