package machine

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// localNode implements proposer.LocalNode: it replies to the proposer's queries from the state of
// the other components. Stalled is the method of Node.
type localNode struct{ localAcceptor }

func (n localNode) Entry(key paxos.Key) *paxos.Entry { return n.Acceptor.Entry(key) }

func (n localNode) HasLiveEntry(key paxos.Key) bool { return n.Acceptor.HasLiveEntry(n.clock.now, key) }

func (n localNode) Retains(key paxos.Key) bool { return n.retains(key) }

func (n localNode) HasRoomFor(r *paxos.Request) bool { return n.hasRoomFor(r) }

func (n localNode) HasQuorum() bool { return n.hasQuorum }

func (n localNode) Outlook() *capacity.Outlook { return n.Member.Outlook() }

func (n localNode) ServesSurveys(member string) bool { return n.servesSurveys(member) }

func (n localNode) ServesStubs(member string) bool { return n.servesStubs(member) }

func (n localNode) FindOlderNode(c paxos.Capability) string { return n.findOlderNode(c) }

func (n localNode) HasLockTurn(key paxos.Key) bool {
	return n.observer != nil && n.observer.HasTurn(key)
}
