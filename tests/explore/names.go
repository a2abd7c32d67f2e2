package explore

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// key is the register that is searched.
const key paxos.Key = "k"

// nodeID is the identity of node i, counted from 0. The first three are the acceptors
// of the searches within an epoch. Node 3 is a later start of node 0 and has the same
// name, to check that nodes are distinguished by identity and not by name.
func nodeID(i int) paxos.NodeID { return nodeIDs[i] }

// indexOf is the number i of an identity.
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

// ballot is the real ballot for the number b. Its counter is one higher, because a get
// draws a round number for its query before its first ballot.
func ballot(b int) paxos.Ballot {
	if b == 0 {
		return paxos.Ballot{}
	}
	return paxos.Ballot{Counter: uint64(b) + 1, Proposer: proposerID(b)}
}

func proposerID(b int) paxos.NodeID { return proposerIDs[b] }

// number is the number b of a ballot, or 0 for none.
func number(b paxos.Ballot) int {
	if b.IsZero() {
		return 0
	}
	return int(b.Counter) - 1
}

// tie is what the put of ballot b is tied to.
func tie(b int) paxos.Tie {
	return paxos.Tie{Kind: paxos.TiePID, Subject: fmt.Sprintf("pid%d", b), Node: tieNode(b), Creation: 1}
}

func tieNode(b int) string { return fmt.Sprintf("g%d", b) }

func value(b int) paxos.Value { return paxos.Value(fmt.Sprintf("v%d", b)) }

// name prints an entry as L or T with the number of its rev.
func name(e *paxos.Entry) string {
	switch {
	case e == nil:
		return "nothing"
	case e.Tombstone:
		return fmt.Sprintf("T%d", number(e.Rev))
	}
	return fmt.Sprintf("L%d", number(e.Rev))
}

// origin prints an entry with the rev that it replaced.
func origin(e *paxos.Entry) string {
	if e == nil || e.Prev.IsZero() {
		return name(e)
	}
	return fmt.Sprintf("%s (of %d)", name(e), number(e.Prev))
}

// initialConfig is the configuration of the first n nodes.
func initialConfig(n int) *paxos.Config {
	c := &paxos.Config{Cluster: 1, Epoch: 1, Size: n}
	for i := range n {
		c.Seats = append(c.Seats, paxos.Seat{Node: nodeID(i), Since: 1})
	}
	return c
}
