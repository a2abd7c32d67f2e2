package capacity

import "github.com/paxoskv/paxoskv/internal/paxos"

// An overwrite adds a rev to the lineage of its key, so a value of equal length can need room.
// Small entries can grow by more than a margin that way. A disk therefore keeps room for their
// lineages, and the memory has a reserve.

// The approximate sizes of a rev, in bytes.
const (
	// encodedRevBytes is that on a disk or in a packed record, without the name of the proposer.
	encodedRevBytes = 12
	// openRevBytes is that in a record that is not packed.
	openRevBytes = 32
)

// The bytes that a disk keeps for the lineage of an entry: minLineageRoom and a part of the key and
// the value. The densest tree of release 0.6 wastes more, so its keys still fit their disk.
const (
	minLineageRoom     = 16
	lineageRoomDivisor = 4
	// maxLineageRoom covers a key that three nodes overwrite in turn.
	maxLineageRoom = 128
	// maxBytesWithLineageRoom is the length of the longest key and value that get such room. The
	// lineages of longer ones fit the margin.
	maxBytesWithLineageRoom = 1400
)

// heapLineageDivisor is the ratio of the entries' memory to the most that lineages take of the
// reserve.
const heapLineageDivisor = 4

// lineageRoom returns the bytes that a disk still keeps for the lineage of a live entry. Entries
// with a holder get none, because they are seldom overwritten, and would take it from the locks.
func lineageRoom(key paxos.Key, e *paxos.Entry) int64 {
	bytes := int64(len(key) + e.ValueBytes())
	if bytes > maxBytesWithLineageRoom || len(e.Ties) != 1 || e.Ties[0].Kind != paxos.TieTime {
		return 0
	}
	return max(min(minLineageRoom+bytes/lineageRoomDivisor, maxLineageRoom)-lineageBytes(e), 0)
}

// lineagesInReserve returns the memory of the lineages that counts only against new data.
func (m *Meter) lineagesInReserve() int64 {
	return min(m.usage.Lineages, m.lineageReserve())
}

// lineageReserve returns the memory that lineages can take outside the margin.
func (m *Meter) lineageReserve() int64 {
	return min(m.limits.MemoryReserve, m.usage.Heap/heapLineageDivisor)
}

// growthIn returns by how much a change to a live entry raises the counted use of the disk or the
// memory. That omits a lineage for which the resource has room outside its margin.
func (m *Meter) growthIn(r paxos.Resource, c Change) int64 {
	switch {
	case !c.Before.Live() || c.Growth() > 0:
	case r == paxos.Disk:
		return c.FootprintGrowth() + lineageRoom(c.Key, c.After) - lineageRoom(c.Key, c.Before)
	case m.usage.Lineages < m.lineageReserve():
		return 0
	}
	return c.FootprintGrowth()
}

// memoryWithLineages returns the use for the gauge of the memory. lineagesInReserve can take it to
// the limit, but not into the margin.
func (m *Meter) memoryWithLineages() int64 {
	used := m.counted(paxos.Memory)
	return max(used, min(used+m.lineagesInReserve(), m.space.Gauges[paxos.Memory].Limit))
}

// lineageBytes estimates the encoded size of an entry's lineage. A record has each proposer once.
func lineageBytes(e *paxos.Entry) (bytes int64) {
	if e.Lineage == nil {
		return 0
	}
	for _, rev := range e.Lineage.Ancestors {
		if rev.Proposer != e.Rev.Proposer {
			bytes += int64(encodedRevBytes + len(rev.Proposer.Name))
		}
	}
	if e.Lineage.Horizon.IsZero() { // as it is until a lineage has paxos.MaxAncestors
		bytes -= encodedRevBytes
	}
	return bytes + lineageRevs(e.Lineage)*encodedRevBytes
}

// lineageRevs returns the number of revs in a lineage, with its Since and its Horizon.
func lineageRevs(l *paxos.Lineage) int64 { return int64(len(l.Ancestors) + 2) }

// lineageHeapBytes returns the part of heapBytes that depends on the lineage.
func lineageHeapBytes(key paxos.Key, e *paxos.Entry) int64 {
	switch {
	case e.Lineage == nil, e.Tombstone: // tombstoneBytes includes the usual lineage
		return 0
	case paxos.Packs(key, e):
		return lineageRevs(e.Lineage) * encodedRevBytes
	}
	return lineageRevs(e.Lineage) * openRevBytes
}
