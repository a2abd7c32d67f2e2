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

// in estimates the bytes of the tombstones on a disk or in memory.
func (t Tombstones) in(r paxos.Resource) int64 {
	if r == paxos.Disk {
		return t.Count*paxos.RecordOverhead + t.Bytes
	}
	return t.Count*tombstoneBytes + t.Bytes
}

// tombstoneRoom returns the part of a margin that is free beside the last write of data.
func tombstoneRoom(g *paxos.Gauge) int64 { return crowdedAt.of(g) - lastWriteAt.of(g) }

// uncountedTombstones returns the bytes of the tombstones that take no room from the classes,
// because the margin suffices for both. So a member can restart without causing a refusal.
func (m *Meter) uncountedTombstones(r paxos.Resource) int64 {
	g := &m.space.Gauges[r]
	if m.usedAtOwnSize(r) >= crowdedAt.of(g) {
		return 0
	}
	return min(m.usage.Tombstones.in(r), tombstoneRoom(g))
}

// countedTombstones returns the bytes of the other tombstones.
func (m *Meter) countedTombstones(r paxos.Resource) int64 {
	return m.usage.Tombstones.in(r) - m.uncountedTombstones(r)
}

// countsTombstones reports whether tombstones take room from the classes.
func (m *Meter) countsTombstones() bool {
	counts := func(r paxos.Resource) bool { return m.space.Gauges[r].Limit != 0 && m.countedTombstones(r) > 0 }
	return counts(paxos.Disk) || counts(paxos.Memory)
}

// tombstonesBlockUpkeep reports whether the node has room for a lock only after a collection. Few
// tombstones can cause that on a node that has started far beyond its limit.
func (m *Meter) tombstonesBlockUpkeep() bool {
	return m.space.RefusesUpkeep && m.countsTombstones() && !m.settled().RefusesUpkeep
}

// tombstonesBlockVotes reports whether the counted tombstones take over half of the room in which
// the node still votes for live entries, such as the intents of a transaction that frees room. A
// declined vote would be too late a sign, because the pass before a vacating has to copy its entry.
func (m *Meter) tombstonesBlockVotes() bool {
	blocks := func(r paxos.Resource) bool {
		g, tombstones := &m.space.Gauges[r], m.countedTombstones(r)
		left := m.survivalEnd(r, g) - m.counted(r)
		return g.Limit != 0 && left < tombstones && left+tombstones > 0
	}
	return blocks(paxos.Disk) || blocks(paxos.Memory)
}

// tombstonesBlockWrites reports whether the tombstones block some write, even if they are few.
func (m *Meter) tombstonesBlockWrites() bool {
	return m.tombstonesBlockUpkeep() || m.tombstonesBlockVotes()
}

// IsBurdenedByTombstones reports whether tombstones exceed maxTombstones, or take an eighth of the
// room. Near the limit and beyond it, that room is the margin. Those that a write may wait for are
// always a burden: they exceed tombstoneRoom, or block upkeep or votes.
func (m *Meter) IsBurdenedByTombstones() bool {
	isBurdened := func(r paxos.Resource) bool {
		g := &m.space.Gauges[r]
		tolerated := min(max(m.roomWithoutTombstones(r), g.Margin)/burdenDivisor, tombstoneRoom(g))
		return g.Limit != 0 && m.usage.Tombstones.in(r) > tolerated
	}
	return m.usage.Tombstones.Count > maxTombstones || isBurdened(paxos.Disk) || isBurdened(paxos.Memory) ||
		m.tombstonesBlockWrites()
}

// TombstonesThreatenRoom reports whether writes may soon wait for a collection: the tombstones take
// half of the room and exceed tombstoneRoom, or they are a burden on a node that is nearly crowded.
// Fewer suffice if they already block writes.
func (m *Meter) TombstonesThreatenRoom() bool {
	isThreatened := func(r paxos.Resource) bool {
		g := &m.space.Gauges[r]
		tolerated := max(m.roomWithoutTombstones(r)/threatDivisor, tombstoneRoom(g))
		if m.usedAtOwnSize(r) > recoveryAt.of(g) {
			tolerated = g.Margin / burdenDivisor
		}
		return g.Limit != 0 && m.usage.Tombstones.in(r) > tolerated
	}
	return isThreatened(paxos.Disk) || isThreatened(paxos.Memory) || m.tombstonesBlockWrites()
}

// roomWithoutTombstones returns the bytes that the disk or the memory would have below its limit
// after a collection. Tombstones use no quota.
func (m *Meter) roomWithoutTombstones(r paxos.Resource) int64 {
	return m.space.Gauges[r].Limit - max(m.usedAtOwnSize(r)-m.usage.Tombstones.in(r), 0)
}

// AwaitsCollection reports whether a new tombstone has to wait until others are collected. It takes
// more room than a small entry, so a mass deletion could exhaust the disk or the memory.
func (m *Meter) AwaitsCollection(c Change) bool {
	isExhausted := func(r paxos.Resource) bool {
		g := &m.space.Gauges[r]
		return g.Limit != 0 && m.usedAtOwnSize(r) > exhaustedAt.of(g) && m.usage.Tombstones.in(r) > g.Margin/2
	}
	return isExhausted(paxos.Disk) && c.FootprintGrowth() > 0 ||
		isExhausted(paxos.Memory) && heapBytes(c.Key, c.After) > heapBytes(c.Key, c.Before)
}
