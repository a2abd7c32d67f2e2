package driver

import (
	"log/slog"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// How long a condition must be absent before its end is logged, in milliseconds. A cluster at its
// limit alternates between refusing and admitting writes.
const (
	resumeQuietTime  = 5_000
	warningQuietTime = 60_000
	// relapseQuietTime applies to a condition that has returned within that time.
	relapseQuietTime = 120_000
)

// capacityLog logs the changes of a node's capacity.
type capacityLog struct {
	nearlyFull, full, refusing condition
	// refusals is the last status.Capacity.Refusals.
	refusals uint64
}

// condition is a state that begins at once, and ends only after a quiet time.
type condition struct {
	isActive, wasSeen, isRelapse bool
	seenAt                       int64
}

func (c *condition) update(now int64, holds bool, quietTime int64) (began, ended bool) {
	if !c.isActive {
		c.isRelapse = c.wasSeen && now-c.seenAt < relapseQuietTime
	}
	if c.isRelapse {
		quietTime = relapseQuietTime
	}
	if holds {
		c.wasSeen, c.seenAt = true, now
	}
	wasActive := c.isActive
	c.isActive = holds || wasActive && now-c.seenAt < quietTime
	return c.isActive && !wasActive, wasActive && !c.isActive
}

// update logs what has changed. now is monotonic, in milliseconds.
func (l *capacityLog) update(log *slog.Logger, now int64, c *status.Capacity) {
	switch began, ended := l.nearlyFull.update(now, c.NearlyFull, warningQuietTime); {
	case began && !c.Full:
		log.Warn("this node has used 80 % of its room for data; delete keys or add capacity", causeAttributes(c)...)
	case ended:
		log.Info("this node is below 80 % of its room for data again")
	}
	if began, _ := l.full.update(now, c.Full, warningQuietTime); began {
		log.Warn("this node has no room for more of the cluster's data; delete keys or add capacity", causeAttributes(c)...)
	}
	switch began, ended := l.refusing.update(now, c.Refusing || c.Refusals > l.refusals, resumeQuietTime); {
	case began:
		log.Warn("refusing writes that grow the data, because no quorum has room; delete keys or add capacity", "full", c.FullMembers)
	case ended:
		log.Info("writes have resumed")
	}
	l.refusals = c.Refusals
}

// causeAttributes returns the log attributes of the resource that is closest to its limit.
func causeAttributes(c *status.Capacity) []any {
	usage := map[string]status.Usage{"stored": c.Quota, "disk": c.Disk, "memory": c.Memory}[c.Cause]
	return []any{"cause", c.Cause, "used", usage.Used, "limit", usage.Limit}
}
