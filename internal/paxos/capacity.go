package paxos

// RecordOverhead is the size in bytes that each record counts besides its key, value and ties.
const RecordOverhead = 128

// StoredBytes returns the size that a key and its entry count toward the stored data, or 0 if the
// entry is nil or a tombstone. It is the same on all members, and for a stub.
func StoredBytes(key Key, e *Entry) int64 {
	if !e.Live() {
		return 0
	}
	size := RecordOverhead + len(key) + e.ValueBytes()
	for i := range e.Ties {
		size += len(e.Ties[i].Subject)
	}
	return int64(size)
}

// Class selects how far a write may fill a node: see package capacity. The layer that knows the
// operation sets it, so the core interprets no key.
type Class uint8

// The classes of writes.
const (
	// ClassData is the default. It is admitted up to the limits.
	ClassData Class = iota
	// ClassOverwrite replaces a value with one that is not longer, so only its lineage can grow.
	// The proposer recognizes it by the sizes, except in the intents of a transaction.
	ClassOverwrite
	// ClassUpkeep is a lock, a session or a name.
	ClassUpkeep
	// ClassRecovery keeps existing data usable, so that it can be read, handled and deleted: its
	// renewal, or a write that starts an entity.
	ClassRecovery
	// ClassRestore is a put of a key from a backup.
	ClassRestore
	// ClassRelease frees room, or finishes work that was admitted. It is never refused.
	ClassRelease
	// Classes is their number.
	Classes
)

// Resource is something that limits the data of a node.
type Resource uint8

// The resources.
const (
	Quota Resource = iota
	Disk
	Memory
	// Resources is their number.
	Resources
)

// String returns the name of the resource in reports.
func (r Resource) String() string { return [...]string{"stored", "disk", "memory"}[r] }

// Gauge is the use of a resource by the data, in bytes of that resource.
type Gauge struct {
	// Limit is where the node is full, or 0 if the resource has no limit.
	Used, Limit int64
	// Margin is how far Used can exceed Limit without harm.
	Margin int64
}

// Space announces how much data a node has, and how much it can store. It belongs to no epoch, and
// requires CapSpace.
type Space struct {
	// Incarnation is the sender's current incarnation, and Serial orders its announcements.
	Incarnation, Serial uint64
	Gauges              [Resources]Gauge
	// MaxWrite, unless it is 0, limits the growth of one write. Only release 0.6 sets it, because
	// the room on its disk may be fragmented.
	MaxWrite int64
	// Keys is the number of live entries.
	Keys       int64
	Persistent bool
	// Full reports that the sender has no room for more data, and RefusesUpkeep that it has none
	// for more locks and sessions either.
	Full, RefusesUpkeep bool
}

// Forecast is sent instead of a Space whose room is reduced only for a moment, to a node with
// CapVacate.
type Forecast struct {
	Space Space
	// Room has the bytes that the sender expects to have for each class once its tombstones are
	// collected and its disk is measured.
	Room [Classes]int64
	// AwaitsCollection reports that tombstones take some of that room, and that the quorum can
	// vacate the seat of a failed member that they wait for.
	AwaitsCollection bool
}
