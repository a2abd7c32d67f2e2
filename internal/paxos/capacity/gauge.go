package capacity

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Unlimited is the room of a node without limits. Sums of a few such sizes do not overflow.
const Unlimited = math.MaxInt64 / 16

// diskFactor bounds the bytes that a stored byte takes on a disk while it is written: a key may be
// in a promise, a provisional vote and a vote at once. The tree of release 0.6 needs it for its
// sparse pages, and that release applies it to the announcements of all nodes.
const diskFactor = 3

// warningPercent is the part of a limit from which a node is nearly full.
const warningPercent = 80

// A position is a point in the margin of a resource, in eighths of the margin.
type position int64

const (
	// fullAt is the limit, where paxos.ClassData ends.
	fullAt position = 0
	// lastWriteAt is where the write that makes a node full may end.
	lastWriteAt position = 2
	// ampleUpkeepAt is where paxos.ClassUpkeep ends if its entries have taken the room that a node
	// keeps for them. So locks cannot take the room for overwrites.
	ampleUpkeepAt position = 3
	// overfullAt is where paxos.ClassOverwrite ends, and where a member that the quorum does not
	// need stops to grow. So neither can take the room for locks.
	overfullAt position = 4
	// upkeepAt is where paxos.ClassUpkeep ends otherwise.
	upkeepAt position = 5
	// recoveryAt is where paxos.ClassRecovery and paxos.ClassRestore end.
	recoveryAt position = 6
	// crowdedAt is where all classes wait for a collection, because the use with the tombstones has
	// reached it. The rest is for deletions.
	crowdedAt position = 7
	// exhaustedAt is the end of the margin.
	exhaustedAt position = 8
)

// of returns the use of a resource at the position.
func (at position) of(g *paxos.Gauge) int64 { return g.Limit + g.Margin*int64(at)/int64(exhaustedAt) }

// inStoredBytes converts bytes of a resource to the stored bytes that may take them.
func inStoredBytes(r paxos.Resource, bytes int64) int64 {
	if r == paxos.Disk {
		return bytes / diskFactor
	}
	return bytes
}

// roomIn returns how many more bytes a node can store until one resource reaches a position. It is
// negative beyond that.
func roomIn(s *paxos.Space, r paxos.Resource, at position) int64 {
	g := &s.Gauges[r]
	if g.Limit == 0 {
		return Unlimited
	}
	return inStoredBytes(r, at.of(g)-g.Used)
}

// physicalResources are those that a node cannot exceed without failing.
var physicalResources = [...]paxos.Resource{paxos.Disk, paxos.Memory}

// physicalRoom is roomIn for the disk and the memory.
func physicalRoom(s *paxos.Space, at position) int64 {
	return min(roomIn(s, paxos.Disk, at), roomIn(s, paxos.Memory, at))
}

// room is roomIn for all resources.
func room(s *paxos.Space, at position) int64 {
	return min(roomIn(s, paxos.Quota, at), physicalRoom(s, at))
}

// MaxRestoredBytes returns the stored bytes up to which a quota admits a restore. A backup may
// exceed the quota of its cluster by what the other classes have added, above all by the owners of
// entities. Only the restoring command can tell those from data, so this is merely a backstop.
func MaxRestoredBytes(quota int64) int64 { return 2*quota + minUpkeepRoom }

// roomToRestore returns the room for paxos.ClassRestore. It omits diskFactor, because the cluster
// of a backup may have taken its long values while it had more room.
func roomToRestore(s *paxos.Space) int64 {
	room := int64(Unlimited)
	for r, g := range s.Gauges {
		switch {
		case g.Limit == 0:
		case paxos.Resource(r) == paxos.Quota:
			room = min(room, MaxRestoredBytes(g.Limit)-g.Used)
		default:
			room = min(room, recoveryAt.of(&g)-g.Used)
		}
	}
	return max(room, 0)
}

// Scarcest returns the resource that leaves a node the least room.
func Scarcest(s *paxos.Space) (scarcest paxos.Resource) {
	for r := range paxos.Resources {
		if roomIn(s, r, fullAt) < roomIn(s, scarcest, fullAt) {
			scarcest = r
		}
	}
	return scarcest
}

// Fullest returns the resource of whose limit a node uses the largest part, and that part.
func Fullest(s *paxos.Space) (fullest paxos.Resource, percent float64) {
	if s.Full {
		return Scarcest(s), 100
	}
	for r, g := range s.Gauges {
		if used := 100 * float64(g.Used); g.Limit > 0 && used > percent*float64(g.Limit) {
			fullest, percent = paxos.Resource(r), used/float64(g.Limit)
		}
	}
	return fullest, percent
}

// IsNearlyFull reports whether a node uses warningPercent of a limit.
func IsNearlyFull(s *paxos.Space) bool {
	_, percent := Fullest(s)
	return percent >= warningPercent
}

// Stored returns the stored bytes of a node.
func Stored(s *paxos.Space) int64 { return s.Gauges[paxos.Quota].Used }

// HasRoomToReach reports whether a node stays below its limits if it grows to some stored bytes by
// entries like those that it has.
func HasRoomToReach(s *paxos.Space, stored int64) bool {
	growth := float64(stored) / float64(max(Stored(s), 1))
	for _, g := range s.Gauges {
		if g.Limit != 0 && growth > 1 && float64(g.Used)*growth >= float64(g.Limit) {
			return false
		}
	}
	return true
}

// stubRecordBytes approximates the memory of a key whose value is on the disk.
const stubRecordBytes = 128

// Lacks returns a resource of which a node has too little for the data of a member, if there is
// one. A node with the member's own limits has enough, so a full member can be replaced.
func Lacks(node, member *paxos.Space) (_ paxos.Resource, lacks bool) {
	for r := range paxos.Resources {
		has, other := node.Gauges[r], member.Gauges[r]
		if has.Limit == 0 || r == paxos.Quota && other.Limit != 0 && other.Limit <= has.Limit {
			continue
		}
		if needed(node, member, r) > has.Limit+has.Margin {
			return r, true
		}
	}
	return 0, false
}

// needed estimates how much of a resource the data of a member would use on a node.
func needed(node, member *paxos.Space, r paxos.Resource) int64 {
	used, stored := member.Gauges[r].Used, Stored(member)
	switch {
	case r == paxos.Disk && member.Gauges[r].Limit == 0:
		return stored * diskFactor / 2
	case r == paxos.Disk:
		return min(used, stored*diskFactor) // release 0.6 also counts sparse pages
	case r == paxos.Memory && member.Persistent && !node.Persistent:
		return max(used, stored)
	case r == paxos.Memory && node.Persistent && !member.Persistent:
		return min(used, member.Keys*stubRecordBytes)
	}
	return used
}
