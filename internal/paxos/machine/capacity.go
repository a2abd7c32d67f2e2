package machine

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// storedBytes has the footprint of the acceptor's entries as of the current batch of writes, and as
// of the last durable one.
type storedBytes struct{ writing, durable int64 }

// SetLimits records a measurement of the node's disk and memory. A node starts without limits.
func (n *Node) SetLimits(now int64, l capacity.Limits, out *paxos.Output) {
	n.stepVolatile(now, out, func(w *paxos.Output) { n.Member.SetLimits(l, w) })
}

// followUsage passes the acceptor's usage to the member. An announcement does not wait for the
// disk, because proposers admit writes until it arrives.
func (n *Node) followUsage(out *paxos.Output) {
	if n.Member.SetUsage(n.Acceptor.Usage()) {
		n.runVolatile(out, n.Member.AnnounceSpace)
	}
}

// onSpace passes the announcement of a peer to the member.
func (n *Node) onSpace(from paxos.NodeID, f paxos.Forecast) {
	n.Member.OnSpace(from, f)
	n.idle = n.idle && n.Member.Idle() // a spare may have become eligible
}

// batchBytes returns the weight at which a batch of writes is full.
func (n *Node) batchBytes() int {
	if n.Member.Meter().Space().Full {
		return maxBatchBytesWhenFull
	}
	return maxBatchBytes
}

// hasRoomFor reports whether the local acceptor is certain to have room for the entry of a request.
func (n *Node) hasRoomFor(r *paxos.Request) bool {
	return n.Member.Meter().HasRoomFor(int64(len(r.Key) + len(r.Value)))
}

// declines decides whether the acceptor ignores a request, because it has no room for its entry.
func (n *Node) declines(key paxos.Key, request paxos.Body) bool {
	var proposed *paxos.Entry
	isNew := true
	switch m := request.(type) {
	case paxos.Prepare:
		proposed = m.Entry
	case paxos.Accept:
		proposed, isNew = m.Entry, m.Entry.Rev == m.Ballot
	}
	meter := n.Member.Meter()
	if proposed == nil || meter.HasRoomFor(capacity.Footprint(key, proposed)) {
		return false
	}
	c := capacity.Change{Key: key, Before: n.Acceptor.Entry(key), After: proposed}
	var isDeclined bool
	if proposed.Tombstone {
		isDeclined = isNew && meter.AwaitsCollection(c) // a collection re-accepts its tombstone
	} else {
		isDeclined = !n.Member.Stores(c)
	}
	if isDeclined {
		n.Member.OnDeclined()
	}
	return isDeclined
}

// RoomWait returns why a write that has sent nothing has had to wait for room.
func (n *Node) RoomWait(id paxos.OpID) capacity.Wait { return n.proposer.RoomWait(id) }

// Space returns the space of this node or of a directly connected one, or nil if it is unknown. The
// caller must not modify or keep it.
func (v View) Space(name string) *paxos.Space { return v.node.Member.SpaceOf(name) }

// RefusesGrowth reports whether no quorum of the reachable members has room for more data.
func (v View) RefusesGrowth() bool { return v.Room(paxos.ClassData) == 0 }

// Room returns the bytes that a quorum of the reachable members has for a class of writes.
func (v View) Room(class paxos.Class) int64 { return v.node.Member.Outlook().Now[class] }

// Shortage returns a resource of which this node has too little for the members' data.
func (v View) Shortage() (_ paxos.Resource, lacks bool) {
	return v.node.Member.Shortage(v.node.Member.Self())
}

// MemoryLimit returns the measured limit of this node's memory. That of its Space may be higher.
func (v View) MemoryLimit() int64 { return v.node.Member.Meter().MemoryLimit() }

// HeapBytes estimates the memory that the acceptor's entries occupy.
func (v View) HeapBytes() int64 { return v.node.Acceptor.Usage().Heap }

// Footprint estimates the bytes that the acceptor's entries occupy on a disk.
func (v View) Footprint() int64 { return v.node.Acceptor.Usage().Footprint }

// DurableBytes returns the footprint as of the last durable write.
func (v View) DurableBytes() int64 { return v.node.stored.durable }
