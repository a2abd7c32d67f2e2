package explore

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// localNode is the node of a driver's proposer. It declines every direct call, so the proposer
// reaches each acceptor by messages, which the search controls. It has no limits, and allows the
// fast path on any state of the acceptor if fast is set.
type localNode struct{ fast bool }

func (localNode) Promise(paxos.Key, paxos.Ballot, *paxos.Output) (paxos.Promise, bool) {
	return paxos.Promise{}, false
}
func (localNode) Vote(paxos.Accept, *paxos.Output) bool { return false }
func (localNode) Read(paxos.Query) (paxos.Answer, bool) { return paxos.Answer{}, false }
func (localNode) Gone(paxos.Tie)                        {}
func (localNode) Entry(paxos.Key) *paxos.Entry          { return nil }
func (localNode) HasLiveEntry(paxos.Key) bool           { return false }
func (localNode) IsFinal(paxos.Key) bool                { return false }
func (localNode) Retains(paxos.Key) bool                { return false }
func (localNode) HasRoomFor(*paxos.Request) bool        { return true }
func (localNode) Stalled() bool                         { return false }
func (n localNode) HasQuorum() bool                     { return n.fast }
func (localNode) Outlook() *capacity.Outlook            { return &capacity.AmpleOutlook }
func (localNode) ServesSurveys(string) bool             { return true }
func (localNode) ServesStubs(string) bool               { return false }
func (localNode) FindOlderNode(paxos.Capability) string { return "" }
func (localNode) HasLockTurn(paxos.Key) bool            { return false }
