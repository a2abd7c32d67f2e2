package capacity

import "github.com/paxoskv/paxoskv/internal/paxos"

// A node can be beyond the position of upkeep without any such write: its quota is lowered, another
// program takes its disk, or the application's heap grows. Locks and elections have to continue
// then, so it keeps some room for them beyond what it had at that time.

const (
	// minUpkeepRoom and maxUpkeepRoom bound that room, in bytes.
	minUpkeepRoom, maxUpkeepRoom = 256 << 10, 32 << 20
	// minUpkeepHeap is the memory of minUpkeepRoom bytes of locks, whose records are not packed.
	minUpkeepHeap = 4 * minUpkeepRoom
	// restartDivisor is the ratio of the room on a disk to the part that a restart keeps for
	// upkeep. It is small, because each restart keeps it again.
	restartDivisor = 16
)

// upkeepRoom is where paxos.ClassUpkeep ends on a node.
type upkeepRoom struct {
	// ends has that use for the disk and the memory, or 0 while the resource has no limit.
	ends [paxos.Resources]int64
	// tiedBefore is Usage.Tied when the node became full. The quota has no end, because the
	// classes that it does not limit may take any.
	tiedBefore int64
	// isRenewed is set from RenewUpkeepRoom until the next evaluation.
	isRenewed bool
}

// keptRoom returns the bytes of a resource that a node keeps for upkeep.
func keptRoom(g *paxos.Gauge) int64 { return min(max(g.Margin/8, minUpkeepRoom), maxUpkeepRoom) }

// updateUpkeepRoom follows a change of the limits or the usage. No write raises an end. If its
// position falls, the end follows only as far as the kept room remains.
func (m *Meter) updateUpkeepRoom(wasFull bool) {
	if !wasFull || m.upkeep.isRenewed {
		m.upkeep.tiedBefore, m.upkeep.isRenewed = m.usage.Tied, false
	}
	for _, r := range physicalResources {
		g, used, end := &m.space.Gauges[r], m.counted(r), &m.upkeep.ends[r]
		position, kept := upkeepAt.of(g), keptRoom(g)
		if r == paxos.Memory { // its margin may be tiny beside the heap of the application
			position, kept = max(position, g.Limit+kept), max(kept, minUpkeepHeap)
		} else if left := exhaustedAt.of(g) - used; *end == 0 && left > 0 {
			kept = min(kept, left/restartDivisor)
		}
		switch {
		case g.Limit == 0:
			*end = 0
		case *end == 0:
			*end = max(position, used+kept)
		default:
			*end = max(position, min(*end, used+kept))
		}
	}
}

// RenewUpkeepRoom keeps the room for upkeep beyond the usage of the next SetUsage. Call it after a
// merge, whose entries with ties would count as upkeep.
func (m *Meter) RenewUpkeepRoom() { m.upkeep.isRenewed, m.slack = true, 0 }

// refusesUpkeep reports whether a resource has no room for another lock.
func (m *Meter) refusesUpkeep() bool {
	quota := &m.space.Gauges[paxos.Quota]
	taken := m.usage.Tied - m.upkeep.tiedBefore
	if roomIn(&m.space, paxos.Quota, upkeepAt) <= 0 && taken >= keptRoom(quota) {
		return true
	}
	return !m.fits(1, func(r paxos.Resource, g *paxos.Gauge) int64 {
		if taken >= keptRoom(g) {
			return ampleUpkeepAt.of(g)
		}
		return m.upkeep.ends[r]
	})
}
