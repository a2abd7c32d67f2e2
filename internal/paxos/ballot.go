package paxos

import (
	"cmp"
	"fmt"
	"strconv"
)

// Ballot numbers a round on a key. Ballots are totally ordered, and never used twice: a
// proposer never repeats a counter in its life, and no two lives share an identity.
type Ballot struct {
	Counter  uint64
	Proposer NodeID
}

// Rev names an entry by the ballot that created it. The revs of a key only
// grow, so a rev serves as a fencing token.
type Rev = Ballot

// IsZero says whether b is below every ballot.
func (b Ballot) IsZero() bool { return b.Counter == 0 }

// Compare orders ballots by counter, then by proposer.
func (b Ballot) Compare(o Ballot) int {
	if c := cmp.Compare(b.Counter, o.Counter); c != 0 {
		return c
	}
	return b.Proposer.Compare(o.Proposer)
}

// Less says whether b comes before o.
func (b Ballot) Less(o Ballot) bool { return b.Compare(o) < 0 }

// String prints COUNTER.PROPOSER, or "-" for no ballot.
func (b Ballot) String() string {
	if b.IsZero() {
		return "-"
	}
	return fmt.Sprintf("%d.%s", b.Counter, b.Proposer)
}

// Unknown is above every ballot: the After of an entry that does not tell it.
var Unknown = Ballot{Counter: 1<<64 - 1}

// MaxBallot is the higher of two ballots.
func MaxBallot(a, b Ballot) Ballot {
	if a.Less(b) {
		return b
	}
	return a
}

// NodeID names a node as a member, or one life (start) of it. A node that restarts
// without its records is another member, with the same Name and another Incarnation; a
// node that keeps its records stays the same member. A proposer asks with the identity of
// its life, so that no ballot is used twice and no answer to an earlier life counts for
// this one. For a node without a disk the two are the same.
type NodeID struct {
	// Name is the node's name in the cluster, such as node1@127.0.0.1.
	Name string
	// Incarnation is drawn at a start and never 0. Later starts of a name draw higher
	// ones.
	Incarnation uint64
}

// IsZero says whether n is the zero NodeID.
func (n NodeID) IsZero() bool { return n == NodeID{} }

// Compare orders identities, by name first.
func (n NodeID) Compare(o NodeID) int {
	if c := cmp.Compare(n.Name, o.Name); c != 0 {
		return c
	}
	return cmp.Compare(n.Incarnation, o.Incarnation)
}

// Names are the names of nodes.
func Names(nodes []NodeID) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}

// Follows says whether n is a later start than o of a node of the same name.
func (n NodeID) Follows(o NodeID) bool { return n.Name == o.Name && n.Incarnation > o.Incarnation }

// String prints the identity as NAME#INCARNATION, the incarnation in base 36.
func (n NodeID) String() string {
	return n.Name + "#" + strconv.FormatUint(n.Incarnation, 36)
}

// ClusterID is drawn when a cluster is founded. Clusters with different ids never merge.
// Zero means no cluster. Its upper half is the time, in seconds since 1970 UTC, and the lower
// one is random; earlier releases drew all of it.
type ClusterID uint64

// Founded is when the cluster was founded, in seconds since 1970 UTC.
func (c ClusterID) Founded() int64 { return int64(c >> 32) }

// String prints the id in base 36.
func (c ClusterID) String() string { return strconv.FormatUint(uint64(c), 36) }

// Epoch numbers the configurations of a cluster from 1. Zero means that a node has
// adopted none.
type Epoch uint64

// Counter is the highest ballot counter that a node has drawn or met. The parts of a node
// share it: the proposer draws from it, so that no ballot is used twice, and the acceptor
// records what others drew, so that a new ballot is seldom refused.
type Counter struct{ highest uint64 }

// Draw returns a counter that is above all others and at least the time of day in
// microseconds. So fencing tokens keep growing even after a whole cluster lost its
// memory. now is in milliseconds since 1970 UTC.
func (c *Counter) Draw(now int64) uint64 {
	c.highest = max(c.highest+1, uint64(max(now, 0))*1000)
	return c.highest
}

// Observe records a ballot of another node.
func (c *Counter) Observe(b Ballot) { c.highest = max(c.highest, b.Counter) }

// Highest is the highest counter so far.
func (c *Counter) Highest() uint64 { return c.highest }
