package paxos

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Ballot numbers a Paxos round. Ballots are totally ordered and unique: a proposer never repeats a
// counter within an incarnation, and no two incarnations share an ID.
type Ballot struct {
	Counter  uint64
	Proposer NodeID
}

// Rev is the revision of an entry: the ballot that created it. The revs of a key only increase, so
// a rev serves as a fencing token.
type Rev = Ballot

// IsZero reports whether b is the zero ballot, which is below all others.
func (b Ballot) IsZero() bool { return b.Counter == 0 }

// Compare orders ballots by counter, then by proposer.
func (b Ballot) Compare(o Ballot) int {
	if c := cmp.Compare(b.Counter, o.Counter); c != 0 {
		return c
	}
	return b.Proposer.Compare(o.Proposer)
}

// Less reports whether b is lower than o.
func (b Ballot) Less(o Ballot) bool {
	return b.Counter < o.Counter || b.Counter == o.Counter && b.Proposer.Compare(o.Proposer) < 0
}

// String returns COUNTER.PROPOSER, or "-" for the zero ballot.
func (b Ballot) String() string {
	if b.IsZero() {
		return "-"
	}
	return fmt.Sprintf("%d.%s", b.Counter, b.Proposer)
}

// Unknown is above every ballot. It is the After of a stored entry that predates that field.
var Unknown = Ballot{Counter: 1<<64 - 1}

// MaxBallot returns the higher of two ballots.
func MaxBallot(a, b Ballot) Ballot {
	if a.Less(b) {
		return b
	}
	return a
}

// NodeID identifies a member, or one incarnation (run) of a node.
//
// A node that restarts with its state keeps its member ID. One that restarts without it is a new
// member with the same Name and a higher Incarnation. A proposer always uses the ID of the current
// incarnation, so that no ballot is used twice and replies to an earlier incarnation are ignored.
// On an in-memory node the two IDs are equal.
type NodeID struct {
	// Name is the node's name in the cluster, such as node1@127.0.0.1.
	Name string
	// Incarnation is drawn at startup and is never 0. It increases with each restart.
	Incarnation uint64
}

// IsZero reports whether n is the zero NodeID.
func (n NodeID) IsZero() bool { return n == NodeID{} }

// Compare orders IDs by name, then by incarnation.
func (n NodeID) Compare(o NodeID) int {
	if c := strings.Compare(n.Name, o.Name); c != 0 {
		return c
	}
	return cmp.Compare(n.Incarnation, o.Incarnation)
}

// Names returns the names of the nodes.
func Names(nodes []NodeID) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}

// Follows reports whether n is a later incarnation of the same node as o.
func (n NodeID) Follows(o NodeID) bool { return n.Name == o.Name && n.Incarnation > o.Incarnation }

// String returns NAME#INCARNATION, with the incarnation in base 36.
func (n NodeID) String() string {
	return n.Name + "#" + strconv.FormatUint(n.Incarnation, 36)
}

// ClusterID identifies a cluster; zero means none. It is drawn at bootstrap, and clusters with
// different IDs never combine. The upper half is the Unix time in seconds and the lower half is
// random. In clusters that release 0.1 bootstrapped, all of it is random.
type ClusterID uint64

// BootstrapTime returns the Unix time of the cluster's bootstrap, in seconds.
func (c ClusterID) BootstrapTime() int64 { return int64(c >> 32) }

// String returns the ID in base 36.
func (c ClusterID) String() string { return strconv.FormatUint(uint64(c), 36) }

// Epoch numbers the configurations of a cluster from 1. Zero means that a node has
// adopted none.
type Epoch uint64

// Counter tracks the highest ballot counter that a node has drawn or observed. The proposer draws
// from it, so that no ballot is used twice. The acceptor records the ballots of other nodes in it,
// so that a new ballot is seldom rejected.
type Counter struct{ highest uint64 }

// Draw returns a counter that is above all earlier ones and at least the wall-clock time in
// microseconds. Fencing tokens therefore keep increasing even if all members restart without their
// state. now is the Unix time in milliseconds.
func (c *Counter) Draw(now int64) uint64 {
	c.highest = max(c.highest+1, uint64(max(now, 0))*1000)
	return c.highest
}

// Observe records a ballot of another node.
func (c *Counter) Observe(b Ballot) { c.highest = max(c.highest, b.Counter) }

// Highest returns the highest counter drawn or observed.
func (c *Counter) Highest() uint64 { return c.highest }
