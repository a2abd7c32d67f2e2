package proposer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A client may start to rely on the entry that its swap returns. If that entry keeps a tie to the
// client's node, the voters must have just received data from that node, as for a put.
func TestSwapThatKeepsLocalTieIsNotRelayed(t *testing.T) {
	accepts := func(tiedTo string, connected int) (direct []bool) {
		ns, cfg, p := proposerOfThree()
		p.SetUp(ns[:connected])
		p.reached = ns
		rev := paxos.Ballot{Counter: 1, Proposer: ns[1]}
		cur := &paxos.Entry{Rev: rev, Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: tiedTo, Creation: 1}}}
		p.counter.Observe(rev)
		var out paxos.Output
		p.Start(1, paxos.Request{Kind: paxos.Swap, Key: "k", Rev: rev, Value: "v"}, &out)
		promise := paxos.Promise{Key: "k", Ballot: p.ops.Items[1].ballot, Vote: paxos.Vote{Ballot: rev, Entry: cur, Own: true, Tie: paxos.Holds}}
		for _, from := range ns[1:] {
			p.Step(paxos.Envelope{From: from, To: p.id, Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: promise}, &out)
		}
		for _, m := range out.Messages {
			if _, ok := m.Body.(paxos.Accept); ok {
				direct = append(direct, m.Direct)
			}
		}
		return direct
	}
	require.Equal(t, []bool{false, false, false}, accepts("b", 1), "a tie to another node")
	require.Equal(t, []bool{true, true, true}, accepts("a", 3))
	require.Empty(t, accepts("a", 1), "it waits for direct connections, and stays cancelable")
}
