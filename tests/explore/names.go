package explore

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// key is the only key of the model.
const key paxos.Key = "k"

// nodeID returns the ID of node i, counted from 0. The first three are the members of epoch 1. Node
// 3 is a later incarnation of node 0, to check that nodes are distinguished by ID and not by name.
func nodeID(i int) paxos.NodeID { return nodeIDs[i] }

// indexOf is the inverse of nodeID.
func indexOf(n paxos.NodeID) int { return slices.Index(nodeIDs[:], n) }

var nodeIDs, proposerIDs = theNodes(), identities("p", 0)

func theNodes() [maxNodes + 2]paxos.NodeID {
	ids := identities("a", 1)
	ids[3] = paxos.NodeID{Name: ids[0].Name, Incarnation: 2}
	return ids
}

func identities(name string, first int) (ids [maxNodes + 2]paxos.NodeID) {
	for i := range ids {
		ids[i] = paxos.NodeID{Name: fmt.Sprintf("%s%d", name, first+i), Incarnation: 1}
	}
	return ids
}

// ballot returns the real ballot for the number b. Its counter is b+1, because a get draws a round
// number for its query before its first ballot.
func ballot(b int) paxos.Ballot {
	if b == 0 {
		return paxos.Ballot{}
	}
	return paxos.Ballot{Counter: uint64(b) + 1, Proposer: proposerID(b)}
}

func proposerID(b int) paxos.NodeID { return proposerIDs[b] }

// number is the inverse of ballot.
func number(b paxos.Ballot) int {
	if b.IsZero() {
		return 0
	}
	return int(b.Counter) - 1
}

// tie returns the tie of the put of ballot b.
func tie(b int) paxos.Tie {
	return paxos.Tie{Kind: paxos.TiePID, Subject: fmt.Sprintf("pid%d", b), Node: tieNode(b), Creation: 1}
}

func tieNode(b int) string { return fmt.Sprintf("g%d", b) }

func value(b int) paxos.Value { return paxos.Value(fmt.Sprintf("v%d", b)) }

// name formats an entry as L (live) or T (tombstone), followed by the number of its rev.
func name(e *paxos.Entry) string {
	switch {
	case e == nil:
		return "nothing"
	case e.IsLost():
		return fmt.Sprintf("lost L%d", number(e.Rev))
	case e.Tombstone:
		return fmt.Sprintf("T%d", number(e.Rev))
	}
	return fmt.Sprintf("L%d", number(e.Rev))
}

// origin formats an entry with the rev that it replaced.
func origin(e *paxos.Entry) string {
	if e == nil || e.Prev.IsZero() {
		return name(e)
	}
	return fmt.Sprintf("%s (of %d)", name(e), number(e.Prev))
}

// initialConfig returns the configuration of epoch 1 with the first n nodes.
func initialConfig(n int) *paxos.Config {
	c := &paxos.Config{Cluster: 1, Epoch: 1, Size: n}
	for i := range n {
		c.Seats = append(c.Seats, paxos.Seat{Node: nodeID(i), Since: 1})
	}
	return c
}
