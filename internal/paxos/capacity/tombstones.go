package capacity

import "github.com/paxoskv/paxoskv/internal/paxos"

const (
	// burdenDivisor and threatDivisor are the ratios of a node's room to the shares of it from
	// which tombstones are a burden, and a threat.
	burdenDivisor, threatDivisor = 8, 2
	// maxTombstones is the number of tombstones that burden any node, also one without limits.
	maxTombstones = 100_000
)

// Tombstones is the size of the tombstones that await their collection.
type Tombstones struct {
	// Bytes is the length of their keys and retained values.
	Count, Bytes int64
}

func (t *Tombstones) add(key paxos.Key, e *paxos.Entry, sign int64) {
	t.Count += sign
	t.Bytes += sign * int64(len(key)+len(e.Value))
}

// heap estimates the memory of the tombstones in bytes.
func (t Tombstones) heap() int64 { return t.Count*tombstoneBytes + t.Bytes }

// disk estimates the bytes of the tombstones on a disk.
func (t Tombstones) disk() int64 { return t.Count*paxos.RecordOverhead + t.Bytes }

// IsBurdenedByTombstones reports whether tombstones take an eighth of the room, or exceed
// maxTombstones.
func (m *Meter) IsBurdenedByTombstones() bool {
	return m.usage.Tombstones.Count > maxTombstones || m.tombstonesExceed(burdenDivisor)
}

// TombstonesThreatenRoom reports whether tombstones may soon cause refusals: they take half of the
// room, or they are a burden on a node that is close to the end of overwrites.
func (m *Meter) TombstonesThreatenRoom() bool {
	hasRoom := m.fits(0, func(_ paxos.Resource, g *paxos.Gauge) int64 { return ampleUpkeepAt.of(g) })
	return m.tombstonesExceed(threatDivisor) || !hasRoom && m.tombstonesExceed(burdenDivisor)
}

// tombstonesExceed reports whether tombstones exceed a share of the room that the disk or the
// memory would have without them. Near the limit and beyond it, that room is the margin. They use
// no quota.
func (m *Meter) tombstonesExceed(divisor int64) bool {
	exceeds := func(r paxos.Resource, bytes int64) bool {
		g := &m.space.Gauges[r]
		return g.Limit != 0 && bytes > max(g.Limit-max(m.usedAtOwnSize(r)-bytes, 0), g.Margin)/divisor
	}
	t := m.usage.Tombstones
	return exceeds(paxos.Disk, t.disk()) || exceeds(paxos.Memory, t.heap())
}

// AwaitsCollection reports whether a new tombstone has to wait until others are collected. It takes
// more room than a small entry, so a mass deletion could exhaust the disk or the memory.
func (m *Meter) AwaitsCollection(c Change) bool {
	isExhausted := func(r paxos.Resource, tombstones int64) bool {
		g := &m.space.Gauges[r]
		return g.Limit != 0 && m.usedAtOwnSize(r) > exhaustedAt.of(g) && tombstones > g.Margin/2
	}
	t := m.usage.Tombstones
	return isExhausted(paxos.Disk, t.disk()) && c.FootprintGrowth() > 0 ||
		isExhausted(paxos.Memory, t.heap()) && heapBytes(c.Key, c.After) > heapBytes(c.Key, c.Before)
}
