package capacity

import "github.com/paxoskv/paxoskv/internal/paxos"

const (
	// marginDivisor is the ratio of a resource to its margin.
	marginDivisor = 8
	// maxDiskMargin bounds the margin of a disk, in bytes.
	maxDiskMargin = 1 << 30
	// minAllowance and maxAllowance bound the stored bytes that locks and sessions may add to a
	// full node.
	minAllowance, maxAllowance = 256 << 10, 32 << 20
	// maxResumeBytes bounds the room, in stored bytes, that a full node needs to resume writes.
	maxResumeBytes = 1 << 20
	// slackDivisor is the ratio of the room to the change of the usage that needs an evaluation.
	slackDivisor = 256
)

// Limits is a measurement of what a node has for its data, in bytes. Zero means no limit.
type Limits struct {
	// Quota limits the stored bytes.
	Quota int64
	// Disk and Memory are the most that the data can use, with the margins.
	Disk, Memory int64
	// DiskUsed is the part of Disk that was in use when Durable stored bytes had been written.
	DiskUsed, Durable int64
	Persistent        bool
}

// Meter compares the usage of a node with its limits. The zero value has no limits.
type Meter struct {
	limits Limits
	usage  Usage
	space  paxos.Space
	// coordinationBefore is Usage.Coordination when the node became full.
	coordinationBefore int64
	// storedBefore is the lowest Usage.Stored since the disk or the memory became overfull.
	storedBefore int64
	// slack is by how many more bytes the usage may change before the next evaluation.
	slack int64
}

// SetLimits records a measurement.
func (m *Meter) SetLimits(l Limits) {
	m.limits, m.space.Persistent = l, l.Persistent
	quota, diskMargin := min(l.Quota, Unlimited), min(l.Disk/marginDivisor, maxDiskMargin)
	m.space.Gauges = [paxos.Resources]paxos.Gauge{
		paxos.Quota:  {Limit: quota, Margin: quota / marginDivisor},
		paxos.Disk:   {Limit: l.Disk - diskMargin, Margin: diskMargin},
		paxos.Memory: {Limit: l.Memory - l.Memory/marginDivisor, Margin: l.Memory / marginDivisor},
	}
	m.evaluate()
}

// SetUsage records the usage, and reports whether the room may have changed noticeably.
func (m *Meter) SetUsage(u *Usage) (changed bool) {
	stored, heap := u.Stored-m.usage.Stored, u.Heap-m.usage.Heap
	if stored == 0 && heap == 0 {
		return false
	}
	m.usage = *u
	m.slack -= max(stored, -stored, heap, -heap)
	if m.slack > 0 {
		m.updateGauges()
		m.storedBefore = u.Stored
		return false
	}
	m.evaluate()
	return true
}

// Space returns the current state, without Incarnation and Serial. The caller must not modify it.
func (m *Meter) Space() *paxos.Space { return &m.space }

// updateGauges sets the use of each resource. Until the disk is measured again, it assumes the
// worst of the writes since the last measurement.
func (m *Meter) updateGauges() {
	s, u := &m.space, &m.usage
	s.Keys, s.Gauges[paxos.Quota].Used, s.Gauges[paxos.Memory].Used = u.Keys, u.Stored, u.Heap
	if m.limits.Disk != 0 {
		s.Gauges[paxos.Disk].Used = m.limits.DiskUsed + diskFactor*m.unmeasured()
	}
}

// unmeasured returns by how much the stored bytes have grown since the disk was measured.
func (m *Meter) unmeasured() int64 { return max(m.usage.Stored-m.limits.Durable, 0) }

// evaluate updates the state.
func (m *Meter) evaluate() {
	m.updateGauges()
	s, u := &m.space, &m.usage
	minRoom := int64(paxos.RecordOverhead)
	if s.Full { // otherwise each lock could change the state twice
		minRoom += min(m.margin()/16, maxResumeBytes)
	} else {
		m.coordinationBefore = u.Coordination
	}
	s.Full = room(s, fullAt) < minRoom
	m.slack = (room(s, fullAt) - minRoom) / slackDivisor // not positive if the node is full
	s.AllowanceSpent = s.Full && u.Coordination-m.coordinationBefore >= m.allowance()
	if !s.Full || physicalRoom(s, overfullAt) >= 0 || u.Stored < m.storedBefore {
		m.storedBefore = u.Stored
	}
}

// margin returns the margin of the scarcest resource, in stored bytes.
func (m *Meter) margin() int64 {
	r := Scarcest(&m.space)
	return inStoredBytes(r, m.space.Gauges[r].Margin)
}

func (m *Meter) allowance() int64 { return min(max(m.margin()/8, minAllowance), maxAllowance) }

// HasRoomFor reports whether the node can store more bytes without being overfull.
func (m *Meter) HasRoomFor(growth int64) bool {
	return m.slack > max(growth, 0) || growth <= room(&m.space, overfullAt)
}

// CanCopy reports whether a repair may store entries of the given size. They may replace others, so
// only the disk and the memory must have room for all of them.
func (m *Meter) CanCopy(bytes int64) bool {
	return roomIn(&m.space, paxos.Quota, overfullAt) >= 0 && bytes <= m.roomAtOwnSize(overfullAt)
}

// roomAtOwnSize is physicalRoom without diskFactor, with which a long value would fit only among
// the first entries of a copy or a restore. An entry takes about its stored bytes, and the disk's
// reserve covers the error.
func (m *Meter) roomAtOwnSize(at threshold) int64 {
	room := roomIn(&m.space, paxos.Memory, at)
	if disk := &m.space.Gauges[paxos.Disk]; disk.Limit != 0 {
		room = min(room, at.of(disk)-m.limits.DiskUsed-m.unmeasured())
	}
	return room
}

// CanSurvive reports whether the disk and the memory suffice for more bytes. If another program has
// taken their margins, a few bytes still fit into the reserves, which reads and transactions need.
func (m *Meter) CanSurvive(growth int64) bool {
	return growth <= m.roomAtOwnSize(exhaustedAt) || m.usage.Stored+growth-m.storedBefore <= 2*m.allowance()
}

// Stores reports whether a member votes for a change. isNeeded means that the members with room are
// no quorum.
func (m *Meter) Stores(c Change, isNeeded bool) bool {
	growth := c.Growth()
	if growth <= 0 || m.HasRoomFor(growth) || !m.space.AllowanceSpent && isCoordination(c.Key, c.After) {
		return true
	}
	return isNeeded && m.CanSurvive(growth)
}

// AwaitsCollection reports whether a new tombstone has to wait until others are collected. It takes
// several times the memory of a small entry, so a mass deletion could exhaust the memory.
func (m *Meter) AwaitsCollection(c Change) bool {
	return c.After.Tombstone && roomIn(&m.space, paxos.Memory, exhaustedAt) < 0 &&
		m.usage.Tombstones.heap() > m.space.Gauges[paxos.Memory].Margin/2 &&
		recordBytes(c.Key, c.After) > recordBytes(c.Key, c.Before)
}
