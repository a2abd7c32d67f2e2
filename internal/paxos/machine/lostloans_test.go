package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A vote repairs the value during its fetch, and the disk then reports the earlier loss.
func TestFailedFetchDoesNotOverwriteLaterRepair(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	a := l.Nodes["a"]
	l.store("k", paxos.Mutable)
	e, cfg := l.votes["a"]["k"], a.Member.Config()
	l.damage("k", "a", "b", "c")
	var replies []paxos.Envelope
	l.Route = func(env paxos.Envelope) bool {
		if _, isReply := env.Body.(paxos.ValueReply); isReply && env.To.Name == "a" {
			replies = append(replies, env)
			return false
		}
		return true
	}
	l.scrub("a")
	l.DeliverAll()
	require.NotEmpty(t, replies)

	b := paxos.Ballot{Counter: e.Rev.Counter + 1_000_000, Proposer: paxos.NodeID{Name: "gone", Incarnation: 1}}
	l.Deliver(paxos.Envelope{From: b.Proposer, To: a.id, Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: paxos.Accept{Key: "k", Ballot: b, Entry: e}})
	l.requireIntact("k", "a")
	l.Input(a, func(out *paxos.Output) {
		a.RepairRecords(l.Now, paxos.SlotOf("k"), false, func(paxos.Key) bool { return true }, out)
	})
	l.Route = nil
	for _, reply := range replies {
		l.Deliver(reply)
	}
	l.Run(1000)
	l.requireIntact("k", "a")
}
