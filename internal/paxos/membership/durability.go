package membership

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A cluster is persistent or in-memory as a whole, so its data never moves from the disks into
// memory, and it never bootstraps again over data that a disk may still have. A cluster has both
// kinds of members only on its way from memory to disks, and then counts as persistent.
//
// A configuration does not record that. Each node announces its storage in its paxos.Space and its
// paxos.Leave, and the storage of a member ID never changes.

// storage is where a node keeps its state.
type storage uint8

const (
	unknownStorage storage = iota
	inMemory
	onDisk
)

func storageFor(isPersistent bool) storage {
	if isPersistent {
		return onDisk
	}
	return inMemory
}

// EnablePersistence records that this node has a data directory. Call it before any input.
func (m *Member) EnablePersistence() { m.space.meter.EnablePersistence() }

// isPersistent reports whether this node has a data directory.
func (m *Member) isPersistent() bool { return m.space.meter.Space().Persistent }

// storageOf returns the storage of a member ID, as far as it is known. That of a placeholder is the
// storage of the member whose seat was vacated.
func (m *Member) storageOf(n paxos.NodeID) storage {
	if n == m.self {
		return storageFor(m.isPersistent())
	}
	if p := m.peers[n.Name]; p != nil {
		return p.storages[n]
	}
	return unknownStorage
}

// recordStorage records the storage of a member ID of a peer. It forgets the peer's other IDs,
// unless they have a seat.
func (m *Member) recordStorage(p *peer, n paxos.NodeID, s storage) {
	if p.storages[n] == s {
		return
	}
	if p.storages == nil {
		p.storages = make(map[paxos.NodeID]storage)
	}
	maps.DeleteFunc(p.storages, func(id paxos.NodeID, _ storage) bool { return id != p.id && !m.cfg.Has(id) })
	p.storages[n] = s
}

// adoptStorages gives each new placeholder the storage of its member in the previous configuration.
func (m *Member) adoptStorages(previous *paxos.Config) {
	for _, old := range previous.Acceptors() {
		if p := m.peers[old.Name]; p != nil && m.cfg.Has(old.Placeholder()) {
			m.recordStorage(p, old.Placeholder(), p.storages[old])
		}
	}
}

// hasPersistentMember reports whether a member, connected or not, is known to be persistent.
func (m *Member) hasPersistentMember() bool {
	return slices.ContainsFunc(m.cfg.Seats, func(s paxos.Seat) bool { return m.storageOf(s.Node) == onDisk })
}

// mayBeInMemory reports whether a connected node is in-memory, or has yet to announce its storage.
func (m *Member) mayBeInMemory(n paxos.NodeID) bool {
	s := m.storageOf(n)
	return s == inMemory || s == unknownStorage && m.Supports(n.Name, paxos.CapSpace) != paxos.Unsupported
}

// suitsCluster reports whether a node is as durable as the members are known to be.
func (m *Member) suitsCluster(n paxos.NodeID) bool {
	return !m.hasPersistentMember() || !m.mayBeInMemory(n)
}

// mayTakeSeat reports whether this node may propose n for the seat of old, or for a vacant seat if
// old is zero. An in-memory node may succeed an in-memory member in any cluster. For any other seat
// only a member proposes it, because a spare may never have been connected to the persistent
// members.
func (m *Member) mayTakeSeat(n, old paxos.NodeID) bool {
	return !m.mayBeInMemory(n) || m.storageOf(old) == inMemory || m.cfg.Has(m.self) && m.suitsCluster(n)
}

// mayRetakeSeat reports whether a node that runs under the name of a member may take that seat.
func (m *Member) mayRetakeSeat(n paxos.NodeID) bool {
	return !slices.ContainsFunc(m.cfg.Members(), func(old paxos.NodeID) bool {
		return old.Name == n.Name && old != n && !m.mayTakeSeat(n, old)
	})
}

// wantMoveToDisk returns the step with which an in-memory member gives its seat to a persistent
// spare, once the persistent nodes are a quorum. Otherwise the data would stay in memory beside
// idle disks, as when a spare takes the seat of a member that restarts with a directory. The step
// waits until all members are available, and Timing.Replace lets holders confirm a new one.
func (m *Member) wantMoveToDisk() (step, bool) {
	if m.isPersistent() || !m.cfg.Has(m.self) || m.cfg.Size == 1 {
		return step{}, false
	}
	isOnDisk := func(n paxos.NodeID) bool { return m.storageOf(n) == onDisk }
	spares := slices.DeleteFunc(m.spares(), func(n paxos.NodeID) bool { return !isOnDisk(n) || m.awaitsRole(n) })
	withoutDisk := slices.DeleteFunc(m.cfg.Members(), isOnDisk)
	if len(spares) == 0 || len(spares)+len(m.cfg.Seats)-len(withoutDisk) < m.cfg.Quorum() {
		return step{}, false
	}
	s := step{name: "move to " + spares[0].String(), kind: stepHandover, old: m.self, new: spares[0],
		delay: m.timing.Replace, proposers: withoutDisk}
	isUnavailable := func(n paxos.NodeID) bool { return !m.votes(n) || !m.isMerged(n) || m.isLeaving(n) }
	return s, !slices.ContainsFunc(m.cfg.Members(), isUnavailable)
}

// founders returns those of the uninitialized nodes that may get the seats of a new cluster. If one
// of them is persistent, the cluster is.
func (m *Member) founders(nodes []paxos.NodeID) []paxos.NodeID {
	if !slices.ContainsFunc(nodes, func(n paxos.NodeID) bool { return m.storageOf(n) == onDisk }) {
		return nodes
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(n paxos.NodeID) bool { return m.storageOf(n) == inMemory })
}

// forbidsRebootstrap reports whether the members that seem to have lost their state may still have
// it on a disk. An empty directory may be an unmounted volume, or a relative path in another
// working directory. A re-bootstrap needs the vote of every seat, so one such node prevents it.
func (m *Member) forbidsRebootstrap() bool { return m.isPersistent() || m.hasPersistentMember() }

// WithoutState returns the names of the members that run without the state of their seats, if only
// their former directories can restore the quorum. Each has an empty directory, or has not finished
// its merge. An in-memory cluster would bootstrap again instead.
func (m *Member) WithoutState() []string {
	if m.cfg.Epoch == 0 || m.Quorum() || !m.forbidsRebootstrap() {
		return nil
	}
	kept, others, missing := m.classifySeats()
	if len(missing) > 0 || !m.quorumLostPermanently(kept) || m.awaitsFormerMember() || m.canRecover(kept) {
		return nil
	}
	return paxos.Names(others)
}
