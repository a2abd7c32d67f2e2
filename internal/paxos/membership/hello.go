package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A node that does not answer, such as one without the store, is greeted greetOften times
// at the interval in Timing, and after that only every greetSeldom times.
const (
	maxFastHellos   = 10
	slowHelloFactor = 30
)

// sendHello tells connected nodes the state of this one.
func (m *Member) sendHello(names []string, out *paxos.Output) {
	for _, name := range names {
		if p := m.peers[name]; p != nil && p.connected {
			m.send(paxos.NodeID{Name: name}, m.hello(false), out)
		}
	}
}

// announce tells of the configuration that was just adopted. The members tell all others, and a
// node without a seat only them, unless it has come from another cluster. Otherwise a thousand
// nodes would tell each other of each change, in a million messages.
func (m *Member) announce(newCluster bool, out *paxos.Output) {
	receivers := m.names
	if !newCluster && !m.cfg.Has(m.self) {
		receivers = paxos.Names(m.cfg.Members())
	}
	m.sendHello(receivers, out)
}

// resendHellos repairs the effect of lost Hellos. Every change is sent at once to those whom it
// concerns. If one of these Hellos is lost, its sender or its receiver sees the other in a state that
// cannot last, and asks. So nodes that agree stay silent, however many there are.
//
// A node without a quorum may have missed who the members are, and be connected to none who would
// tell it. It asks one node after the other.
func (m *Member) resendHellos(out *paxos.Output) {
	m.helloResends++
	noQuorum := m.cfg.Epoch > 0 && !m.Quorum()
	for i, name := range m.names {
		p := m.peers[name]
		due := (m.awaitsHello(p) || m.needsLinks(name)) && (p.unanswered < maxFastHellos || m.helloResends%slowHelloFactor == 0)
		if p.connected && (due || noQuorum && i == m.helloResends%len(m.names)) {
			p.unanswered++
			m.send(paxos.NodeID{Name: name}, m.hello(true), out)
			if m.sentLinks != nil && !p.id.IsZero() {
				m.SendLinks(paxos.NodeID{Name: name}, out)
			}
		}
	}
}

// needsLinks says whether a Hello would help to find a way: a member may be a relay to others, or be
// silent itself, or what one of both told about its connections was lost.
func (m *Member) needsLinks(name string) bool {
	p := m.peers[name]
	unheard := p.links != nil && m.Voting() && !slices.Contains(p.links, m.self)
	return m.relays.Has(name) || m.cfg.Has(p.id) && (unheard || !m.Serves())
}

// awaitsHello says whether a connected node should still send a Hello: it has sent none, it
// has another configuration, it is a member that has not merged yet, or a fresh node that is
// refused. Two nodes without a seat leave it to the members which configuration the other has.
func (m *Member) awaitsHello(p *peer) bool {
	c := &p.hello.Config
	return p.id.IsZero() || c.Cluster != m.cfg.Cluster ||
		c.Epoch != m.cfg.Epoch && (m.cfg.Has(m.self) || m.cfg.Has(p.id)) ||
		m.cfg.Has(p.id) && !m.mayVote(p.id) || c.Epoch == 0 && len(c.Seats) > 0
}
