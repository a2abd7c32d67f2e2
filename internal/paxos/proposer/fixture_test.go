package proposer

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// newTestProposer returns a proposer on a silentNode.
func newTestProposer(id paxos.NodeID) *Proposer {
	return NewProposer(id, new(paxos.Counter), silentNode{}, paxos.DefaultTiming)
}

// proposerOfThree is the proposer of the first of three members, which are all connected.
func proposerOfThree() ([]paxos.NodeID, paxos.Config, *Proposer) {
	ns := []paxos.NodeID{{Name: "a", Incarnation: 1}, {Name: "b", Incarnation: 1}, {Name: "c", Incarnation: 1}}
	p, cfg := newTestProposer(ns[0]), paxos.NewConfig(1, 3, ns)
	p.SetUp(ns)
	p.Adopt(&cfg, &paxos.Output{})
	return ns, cfg, p
}

// silentNode is a node whose acceptor stores nothing and declines every direct call. It has no
// limits, and does not allow the fast path.
type silentNode struct{}

func (silentNode) Promise(paxos.Key, paxos.Ballot, *paxos.Output) (paxos.Promise, bool) {
	return paxos.Promise{}, false
}
func (silentNode) Vote(paxos.Accept, *paxos.Output) bool { return false }
func (silentNode) Read(paxos.Query) (paxos.Answer, bool) { return paxos.Answer{}, false }
func (silentNode) Gone(paxos.Tie)                        {}
func (silentNode) Entry(paxos.Key) *paxos.Entry          { return nil }
func (silentNode) HasLiveEntry(paxos.Key) bool           { return false }
func (silentNode) IsFinal(paxos.Key) bool                { return false }
func (silentNode) Retains(paxos.Key) bool                { return false }
func (silentNode) HasRoomFor(*paxos.Request) bool        { return true }
func (silentNode) Stalled() bool                         { return false }
func (silentNode) HasQuorum() bool                       { return false }
func (silentNode) Outlook() *capacity.Outlook            { return &capacity.AmpleOutlook }
func (silentNode) ServesSurveys(string) bool             { return false }
func (silentNode) ServesStubs(string) bool               { return false }
func (silentNode) FindOlderNode(paxos.Capability) string { return "" }
func (silentNode) HasLockTurn(paxos.Key) bool            { return false }
