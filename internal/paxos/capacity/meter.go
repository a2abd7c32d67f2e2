package capacity

import "github.com/paxoskv/paxoskv/internal/paxos"

const (
	// marginDivisor is the ratio of a resource to its margin.
	marginDivisor = 8
	// maxDiskMargin bounds the margin of a disk, in bytes.
	maxDiskMargin = 1 << 30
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
	// MemoryReserve is how far the data can exceed Memory before the collector runs constantly.
	MemoryReserve int64
	// DiskUsed is the part of Disk that was in use when the durable entries had the footprint
	// Durable.
	DiskUsed, Durable int64
}

// Meter compares the usage of a node with its limits. The zero value has no limits.
type Meter struct {
	limits Limits
	usage  Usage
	space  paxos.Space
	upkeep upkeepRoom
	// slack is by how many more bytes the usage may change before the next evaluation.
	slack int64
	// staysFull is set if the node would also be full without its transient use.
	staysFull bool
}

// EnablePersistence records that the node has a data directory. Call it before SetLimits.
func (m *Meter) EnablePersistence() { m.space.Persistent = true }

// SetLimits records a measurement.
func (m *Meter) SetLimits(l Limits) {
	formerLimit := m.space.Gauges[paxos.Memory].Limit
	m.limits = l
	quota, diskMargin := min(l.Quota, Unlimited), min(l.Disk/marginDivisor, maxDiskMargin)
	m.space.Gauges = [paxos.Resources]paxos.Gauge{
		paxos.Quota:  {Limit: quota, Margin: quota / marginDivisor},
		paxos.Disk:   {Limit: l.Disk - diskMargin, Margin: diskMargin},
		paxos.Memory: {Limit: m.MemoryLimit(), Margin: l.Memory / marginDivisor},
	}
	// The memory for the data varies with the rest of the heap. Its gauge falls only as far as the
	// use, so that such a node is full, but still has a margin.
	if memory := &m.space.Gauges[paxos.Memory]; memory.Limit != 0 {
		memory.Limit = max(memory.Limit, min(formerLimit, m.usedAtOwnSize(paxos.Memory)-m.usage.Tombstones.in(paxos.Memory)))
	}
	m.evaluate()
}

// DiskMargin returns the margin of a disk whose gauge has a limit.
func DiskMargin(limit int64) int64 { return min(limit/(marginDivisor-1), maxDiskMargin) }

// MemoryLimit returns the use of the memory below which the node is not full, or 0 for no limit.
func (m *Meter) MemoryLimit() int64 { return m.limits.Memory - m.limits.Memory/marginDivisor }

// SetUsage records the usage, and reports whether the room may have changed noticeably.
func (m *Meter) SetUsage(u *Usage) (changed bool) {
	if *u == m.usage && !m.upkeep.isRenewed {
		return false
	}
	stored, footprint, heap := u.Stored-m.usage.Stored, u.Footprint-m.usage.Footprint, u.Heap-m.usage.Heap
	m.usage = *u
	m.slack -= max(stored, -stored, footprint, -footprint, heap, -heap)
	if m.slack > 0 {
		m.updateGauges()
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
	s.Keys, s.Gauges[paxos.Quota].Used, s.Gauges[paxos.Memory].Used = u.Keys, u.Stored, m.memoryWithLineages()
	if m.limits.Disk == 0 {
		return
	}
	s.Gauges[paxos.Disk].Used = m.counted(paxos.Disk) + (diskFactor-1)*m.unmeasured()
}

// unmeasured returns by how much the footprint has grown since the disk was measured.
func (m *Meter) unmeasured() int64 { return max(m.usage.Footprint-m.limits.Durable, 0) }

// usedAtOwnSize returns the use of the disk or the memory without diskFactor, with which a long
// value would fit only among the first entries of a copy, and would stop the locks while it is
// written. An entry takes about its footprint, and the disk's reserve covers the error. The use of
// the disk includes Usage.LineageRoom, and that of the memory omits lineagesInReserve.
func (m *Meter) usedAtOwnSize(r paxos.Resource) int64 {
	if r == paxos.Disk {
		return m.limits.DiskUsed + m.unmeasured() + m.usage.LineageRoom
	}
	return m.usage.Heap - m.lineagesInReserve()
}

// counted returns the part of usedAtOwnSize that the positions of the classes limit.
func (m *Meter) counted(r paxos.Resource) int64 {
	return max(m.usedAtOwnSize(r)-m.uncountedTombstones(r), 0)
}

// evaluate updates the state.
func (m *Meter) evaluate() {
	m.updateSpace()
	m.staysFull = m.space.Full && m.settled().Full
}

// updateSpace sets the gauges, and decides which classes the node refuses.
func (m *Meter) updateSpace() {
	m.updateGauges()
	s, wasFull := &m.space, m.space.Full
	minRoom := int64(paxos.RecordOverhead)
	if m.staysFull { // otherwise each lock could change the state twice
		minRoom += min(m.margin()/16, maxResumeBytes)
	}
	left := room(s, fullAt)
	s.Full = left < minRoom
	m.slack = (left - minRoom) / slackDivisor // not positive if the node is full
	m.updateUpkeepRoom(wasFull)
	s.RefusesUpkeep = s.Full && m.refusesUpkeep()
}

// margin returns the margin of the scarcest resource, in stored bytes.
func (m *Meter) margin() int64 {
	r := Scarcest(&m.space)
	return inStoredBytes(r, m.space.Gauges[r].Margin)
}

// HasRoomFor reports whether the node can store more bytes without being overfull.
func (m *Meter) HasRoomFor(growth int64) bool {
	return m.slack > max(growth, 0) || growth <= room(&m.space, overfullAt)
}

// fits reports whether the counted use of the disk and the memory stays below an end if it grows by
// some bytes.
func (m *Meter) fits(bytes int64, end func(paxos.Resource, *paxos.Gauge) int64) bool {
	for _, r := range physicalResources {
		if g := &m.space.Gauges[r]; g.Limit != 0 && m.counted(r)+bytes > end(r, g) {
			return false
		}
	}
	return true
}

// CanCopy reports whether a repair may store entries of the given size without making the node
// overfull. They may replace others, so only the disk and the memory must have room for them all.
// Tombstones count only toward the end of the margin, because their collection may need the repair.
func (m *Meter) CanCopy(bytes int64) bool {
	return roomIn(&m.space, paxos.Quota, overfullAt) >= 0 && m.CanSurvive(bytes) &&
		m.fits(bytes, func(r paxos.Resource, g *paxos.Gauge) int64 { return overfullAt.of(g) + m.countedTombstones(r) })
}

// CanSurvive reports whether the disk and the memory suffice for more bytes.
func (m *Meter) CanSurvive(bytes int64) bool { return m.fits(bytes, m.survivalEnd) }

// survivalEnd returns the most counted use of the disk or the memory. Some bytes always fit beyond
// the end of upkeep, because reads and transactions need them. If another program has taken the
// margins, they come from the reserves.
func (m *Meter) survivalEnd(r paxos.Resource, g *paxos.Gauge) int64 {
	return max(exhaustedAt.of(g), m.upkeep.ends[r]+keptRoom(g)) - m.uncountedTombstones(r)
}

// Stores reports whether a member votes for a live entry. isNeeded means that the members with room
// are no quorum.
func (m *Meter) Stores(c Change, isNeeded bool) bool {
	if !isNeeded && c.Growth() > max(roomIn(&m.space, paxos.Quota, overfullAt), 0) {
		return false
	}
	for _, r := range physicalResources {
		room := roomIn(&m.space, r, overfullAt)
		if isNeeded {
			room = max(room, m.survivalEnd(r, &m.space.Gauges[r])-m.counted(r))
		}
		if m.growthIn(r, c) > max(room, 0) {
			return false
		}
	}
	return true
}
