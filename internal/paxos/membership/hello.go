package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The pace of Hello requests to a node that does not reply, such as one without a store.
const (
	// slowHelloFactor is the number of intervals between later requests.
	// maxFastHellos is the number of requests that are sent once per Timing.HelloInterval.
	maxFastHellos   = 10
	slowHelloFactor = 30
)

// sendHello sends this node's state to those of the named nodes that are connected.
func (m *Member) sendHello(names []string, out *paxos.Output) {
	for _, name := range names {
		if p := m.peers[name]; p != nil && p.connected {
			m.send(paxos.NodeID{Name: name}, m.greeting(false), out)
		}
	}
}

// announce sends a Hello after a configuration was adopted. A member sends it to all peers, and a
// spare only to the members, unless it has changed clusters. Otherwise each change would cost a
// million messages among a thousand nodes.
func (m *Member) announce(newCluster bool, out *paxos.Output) {
	receivers := m.names
	if !newCluster && !m.cfg.Has(m.self) {
		receivers = paxos.Names(m.cfg.Members())
	}
	m.sendHello(receivers, out)
}

// resendHellos repairs the effects of lost Hellos. Every change is announced at once. If that Hello
// is lost, its sender or receiver sees the other in a transient state, and requests a new one. So
// nodes that agree exchange no Hellos, however many there are.
//
// A node without a quorum may have a stale configuration, and be connected to no node that would
// announce the new one. It also polls its peers in turn.
func (m *Member) resendHellos(out *paxos.Output) {
	m.helloResends++
	noQuorum := m.cfg.Epoch > 0 && !m.Quorum()
	for i, name := range m.names {
		p := m.peers[name]
		isOutdated := m.awaitsHello(p) || m.awaitsHoldings(p.id) || m.needsLinks(name) || m.pollsSpace(p.id) ||
			m.pollsForVacancy(p.id)
		due := isOutdated && (p.unanswered < maxFastHellos || m.helloResends%slowHelloFactor == 0)
		if p.connected && (due || noQuorum && i == m.helloResends%len(m.names)) {
			p.unanswered++
			m.send(paxos.NodeID{Name: name}, m.greeting(true), out)
			if m.sentLinks != nil && !p.id.IsZero() {
				m.SendLinks(paxos.NodeID{Name: name}, out)
			}
		}
	}
}

// needsLinks reports whether a Hello to a peer could improve the routes: the peer is behind a
// relay, its list of connections omits this member, or it is a member and this node reaches no
// quorum.
func (m *Member) needsLinks(name string) bool {
	p := m.peers[name]
	unheard := p.links != nil && m.Voting() && !slices.Contains(p.links, m.self)
	return m.relays.Has(name) || m.cfg.Has(p.id) && (unheard || !m.Serves())
}

// awaitsHello reports whether a newer Hello is expected from a peer: it has sent none, has a
// different configuration, is a member that has not merged, or is uninitialized and reports
// refusals. Two spares ignore a difference of their epochs, because the members update both.
func (m *Member) awaitsHello(p *peer) bool {
	c := &p.hello.Config
	return p.id.IsZero() || c.Cluster != m.cfg.Cluster ||
		c.Epoch != m.cfg.Epoch && (m.cfg.Has(m.self) || m.cfg.Has(p.id)) ||
		m.cfg.Has(p.id) && !m.isMerged(p.id) || len(p.hello.Refused) > 0
}
