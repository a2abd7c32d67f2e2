package machine

import (
	"iter"
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// View is read-only access to a Node. It is not a snapshot: use it only while no input runs.
// Configurations, entries and slices that it returns are shared with the node, and must not be
// modified.
type View struct{ node *Node }

// View returns read-only access to the node.
func (n *Node) View() View { return View{n} }

// Self returns the member ID of this node.
func (v View) Self() paxos.NodeID { return v.node.Member.Self() }

// Config returns the current configuration, whose epoch is 0 before bootstrap.
func (v View) Config() *paxos.Config { return v.node.Member.Config() }

// Size returns the number of seats, or the configured size before bootstrap.
func (v View) Size() int { return v.node.Member.Size() }

// Target returns the size that a running resize aims at, or 0.
func (v View) Target() int { return v.node.Member.Target() }

// Nodes returns this node and the connected nodes that run the store.
func (v View) Nodes() []paxos.NodeID { return v.node.Member.Nodes() }

// Peers returns the nodes that are connected or are known to run the store.
func (v View) Peers() []membership.PeerView { return v.node.Member.Peers() }

// Up returns the members that are directly connected, including this node if it is one.
func (v View) Up() []paxos.NodeID { return v.node.Member.Up() }

// Reached returns the members that are reachable directly or through a relay.
func (v View) Reached() []paxos.NodeID { return v.node.Member.Reached() }

// Relays returns the routing table. It is immutable, so the caller may keep it.
func (v View) Relays() *membership.Relays { return v.node.Member.Relays() }

// Missing returns the members whose absence prevents a quorum.
func (v View) Missing() []string { return v.node.Member.Missing() }

// Unmerged returns the members that have not merged, or do not vote because of their standing.
func (v View) Unmerged() []paxos.NodeID { return v.node.Member.Unmerged() }

// Foreign returns the other clusters that this node has encountered.
func (v View) Foreign() []paxos.ClusterID { return v.node.Member.Foreign() }

// InOlderCluster returns nodes of an older cluster that this node's cluster has met. While there
// are any, writes end as paxos.Refused.
func (v View) InOlderCluster() []string { return v.node.Member.InOlderCluster() }

// WithoutState returns the members of a persistent cluster that run without their state, if only
// their data directories or an operator can restore the quorum.
func (v View) WithoutState() []string { return v.node.Member.WithoutState() }

// Quorum reports whether a quorum of members is directly connected.
func (v View) Quorum() bool { return v.node.Member.Quorum() }

// Serves reports whether a quorum of members is reachable, directly or through relays.
func (v View) Serves() bool { return v.node.Member.Serves() }

// Voting reports whether this node's votes count.
func (v View) Voting() bool { return v.node.Member.Voting() }

// Idle reports whether the membership has no work until a message arrives or a connection changes.
func (v View) Idle() bool { return v.node.Member.Idle() }

// Standing returns the result of the rollback check of the data directory.
func (v View) Standing() paxos.Standing { return v.node.Member.Standing() }

// Merging returns the progress of the running merge, or zeros.
func (v View) Merging() (read, slots int) { return v.node.Member.Merging() }

// BootstrapBlocked reports whether Refusals or Unaccounted seeds prevent the bootstrap of a new
// cluster.
func (v View) BootstrapBlocked() bool { return v.node.Member.BootstrapBlocked() }

// DeclinesBootstrap reports whether this node is without a cluster because it may only join one.
func (v View) DeclinesBootstrap() bool { return v.node.Member.DeclinesBootstrap() }

// Refusals returns the running nodes with which a handshake is refused.
func (v View) Refusals() []membership.Refusal { return v.node.Member.Refusals() }

// Unaccounted returns the seeds among which a cluster may exist, if they are a quorum.
func (v View) Unaccounted() []string { return v.node.Member.Unaccounted() }

// MixedFounders returns the in-memory nodes that a bootstrap would need beside persistent ones.
func (v View) MixedFounders() []string { return v.node.Member.MixedFounders() }

// Supports reports whether this node or a connected peer has a capability.
func (v View) Supports(node string, c paxos.Capability) paxos.Support {
	return v.node.Member.Supports(node, c)
}

// Lacking returns a node that is known to lack a capability, and reports whether a reply is
// awaited: see membership.Member.Lacking.
func (v View) Lacking(c paxos.Capability) (name string, awaited bool) {
	return v.node.Member.Lacking(c)
}

// Capabilities returns the known capabilities of a peer.
func (v View) Capabilities(peer string) []paxos.Capability { return v.node.Member.Capabilities(peer) }

// NeedsCapabilities reports whether the capabilities of a peer have to be requested, and for which
// incarnation.
func (v View) NeedsCapabilities(peer string) (incarnation uint64, needs bool) {
	return v.node.Member.NeedsCapabilities(peer)
}

// SavedMarks returns a copy of the rollback marks, in the form that is saved to disk.
func (v View) SavedMarks() paxos.SavedMarks { return v.node.Member.SavedMarks() }

// MarksVersion returns a number that changes whenever the rollback marks do.
func (v View) MarksVersion() uint64 { return v.node.Member.MarksVersion() }

// Creation returns the Erlang creation of this node or of a connected one, or 0.
func (v View) Creation(node string) uint32 { return v.node.Acceptor.Ties.Creation(node) }

// IsFinal reports whether the local acceptor stores a permanent entry of a key that is known to be
// chosen.
func (v View) IsFinal(key paxos.Key) bool { return v.node.Acceptor.IsFinal(key) }

// Final returns the entry of a key if it IsFinal and its value is in memory, and otherwise nil.
func (v View) Final(key paxos.Key) *paxos.Entry { return v.node.Acceptor.Final(key) }

// Remembered returns the last chosen entry of a key if the local acceptor remembers it, or nil. It
// may be outdated, and is a stub if its value is evicted.
func (v View) Remembered(key paxos.Key) *paxos.Entry { return v.node.Acceptor.WholeRemembered(key) }

// Share reports whether the result of Entry is in the value cache. If so, Output.Unshared will have
// it when it leaves that cache. Like every hit, this changes only the cache's bookkeeping.
func (v View) Share(key paxos.Key) bool { return v.node.Acceptor.Share(key) }

// LacksReplaced reports whether stale reads of a key need a value that the disk will overwrite: see
// Node.KeepReplaced.
func (v View) LacksReplaced(key paxos.Key) bool { return v.node.Acceptor.LacksReplaced(key) }

// StubWeight returns the weight of a key's entry if its value is on the disk, and otherwise 0.
func (v View) StubWeight(key paxos.Key) int { return v.node.Acceptor.StubWeight(key) }

// HasValuesOnDisk reports whether this node is a persistent member or standby.
func (v View) HasValuesOnDisk() bool {
	return v.node.persistent && (v.Config().Has(v.Self()) || v.Role() == paxos.Standby)
}

// CachedBytes returns the size of the local acceptor's value cache.
func (v View) CachedBytes() int { return v.node.Acceptor.CachedBytes() }

// LateReads returns the number of value reads that have been running for Timing.Stall.
func (v View) LateReads() int { return v.node.parking.reads.late() }

// Holds returns the entry with a rev if the local acceptor has it in memory, or nil.
func (v View) Holds(key paxos.Key, rev paxos.Rev) *paxos.Entry {
	return v.node.Acceptor.Resident(key, v.node.Acceptor.Holds(key, rev))
}

// Entry returns the entry that the local acceptor has accepted for a key, or nil. It may not be
// chosen, and is a stub if its value is evicted.
func (v View) Entry(key paxos.Key) *paxos.Entry { return v.node.Acceptor.WholeEntry(key) }

// Latest returns the state of a key in the local acceptor, for paxos.Request.Follows.
func (v View) Latest(key paxos.Key) paxos.Ballot { return v.node.Acceptor.Latest(key) }

// Intents returns the intents that the local acceptor has accepted. They may not be chosen.
func (v View) Intents() map[paxos.Key]*paxos.Entry { return v.node.Acceptor.Intents() }

// Held returns the number of records, tombstones and ties in the local acceptor.
func (v View) Held() (records, tombstones, ties int) { return v.node.Acceptor.Held() }

// Applied returns the number of writes that the local acceptor has applied.
func (v View) Applied() uint64 { return v.node.Acceptor.Applied() }

// Overhead returns the number of records that hold only a promise, and the size of the change log
// in bytes.
func (v View) Overhead() (promises, changes int) { return v.node.Acceptor.Overhead() }

// Buckets returns the prefixes of the buckets of which the local acceptor holds a live entry.
func (v View) Buckets() []paxos.Key { return v.node.Acceptor.Buckets() }

// EachStored calls f for each live entry that the local acceptor holds in a hash slot.
func (v View) EachStored(slot int, f func(key paxos.Key, ties []paxos.Tie, valueBytes int)) {
	v.node.Acceptor.EachStored(slot, f)
}

// Ties returns the ties of the local acceptor's entries.
func (v View) Ties() iter.Seq[paxos.Tie] { return v.node.Acceptor.Ties.All() }

// Watched returns the ties that this node has to monitor.
func (v View) Watched() []paxos.Tie { return v.node.Acceptor.Ties.Monitored() }

// RoundTrip returns the smoothed round-trip time to a member in microseconds, or 0 if there is no
// sample.
func (v View) RoundTrip(member string) int64 { return v.node.RoundTrip(member) }

// Backlog returns the approximate number of bytes that wait for the disk.
func (v View) Backlog() int { return v.node.Backlog() }

// Counter returns the highest ballot counter that the node has seen.
func (v View) Counter() uint64 { return v.node.Counter() }

// TokensDurable reports whether the promise of Node.PromiseTokens survives a restart.
func (v View) TokensDurable(token uint64) bool { return v.node.TokensDurable(token) }

// WatchesIdle reports whether the watches and holders on this node have no timer pending.
func (v View) WatchesIdle() bool {
	return v.node.observer == nil || v.node.observer.Due() == math.MaxInt64
}
