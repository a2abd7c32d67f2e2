package membership

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Two nodes that cannot connect may both be connected to a third. If that is a member, it is their
// relay, and passes their messages on. For whoever gets them, such a message is one that was
// late. A relay uses only its own connections, so no message goes in circles. That is enough: in a
// cluster of up to five members that hang together at all, each is at most one relay away from a quorum.
//
// What rests on a connection does not go through relays, and neither does what says who is connected: see
// passes. So ties, and who has a seat, follow a node's own connections.

// Relays say through which members messages go. They do not change; Node.Relays has the present ones.
type Relays struct {
	// of has the names of the relays by those of the receivers.
	of map[string]string
}

// maxRoutes is how many nodes are remembered as behind relays. Of the others the next message tells it again.
const maxRoutes = 1000

// Next is the node to which a message is sent first.
func (r *Relays) Next(e *paxos.Envelope) string {
	if r != nil && !e.Direct && relayable(e.Body) {
		if relay := r.of[e.To.Name]; relay != "" {
			return relay
		}
	}
	return e.To.Name
}

// to is the relay to a node; "" if there is none.
func (r *Relays) to(name string) string {
	if r == nil {
		return ""
	}
	return r.of[name]
}

// copy returns a copy to be changed.
func (r *Relays) copy() map[string]string {
	if r == nil {
		return make(map[string]string)
	}
	return maps.Clone(r.of)
}

// Has says whether messages to a node go through a relay.
func (r *Relays) Has(name string) bool { return r.to(name) != "" }

// Relays are the members through which messages go to other nodes now; nil if there are none.
func (m *Member) Relays() *Relays { return m.relays }

// relayable says whether a message may go through a relay.
func relayable(b paxos.Body) bool {
	switch b.(type) {
	case paxos.Hello, paxos.ConfigPrepare, paxos.ConfigPromise, paxos.ConfigNack, paxos.ConfigAccept, paxos.ConfigAccepted, paxos.MergeRequest, paxos.MergeState:
		return false
	case paxos.Progress, paxos.Marks:
		return false
	}
	return true
}

// broadcastLinks tells all others which members this one is connected to, if that has changed. It is an answer to
// no question, and belongs to no cluster: so earlier releases ignore it.
func (m *Member) broadcastLinks(out *paxos.Output) {
	links := m.links()
	if slices.Equal(links, m.sentLinks) {
		return
	}
	m.sentLinks = links
	for _, name := range m.names {
		if p := m.peers[name]; p.connected && !p.id.IsZero() {
			m.SendLinks(p.id, out)
		}
	}
}

// SendLinks tells one node to which members this one can be a relay. That node may have missed it.
func (m *Member) SendLinks(n paxos.NodeID, out *paxos.Output) {
	out.Messages = append(out.Messages, paxos.Envelope{From: m.self, To: n, Body: paxos.ConfigPromise{Connected: m.sentLinks}})
}

// links are the members to which this one can be a relay: they vote, and are of a release that answers
// through relays, as they tell this, too. This node is among them, so that no member tells an empty list.
func (m *Member) links() (ns []paxos.NodeID) {
	if !m.cfg.Has(m.self) {
		return nil
	}
	for _, s := range m.cfg.Seats {
		if s.Node == m.self || m.votes(s.Node) && m.peers[s.Node.Name].links != nil {
			ns = append(ns, s.Node)
		}
	}
	return ns
}

// onLinks records what another member has told.
func (m *Member) onLinks(from paxos.NodeID, links []paxos.NodeID, out *paxos.Output) {
	if !m.Connected(from) {
		return
	}
	m.peers[from.Name].links = links
	for _, s := range m.cfg.Seats {
		if m.relays.to(s.Node.Name) == from.Name && !slices.Contains(links, s.Node) {
			m.route(s.Node.Name, "")
		}
	}
	m.reroute()
	m.broadcastLinks(out) // if that is the first that it told
}

// findRelay finds a member that can be the relay to n, after the one named after; "" if there is none. Those that owe an
// answer do not count.
func (m *Member) findRelay(n paxos.NodeID, after string, unanswered []paxos.NodeID) string {
	begun := after == ""
	for _, s := range m.cfg.Seats {
		p := m.peers[s.Node.Name]
		links := p != nil && s.Node != n && m.present(s.Node) && slices.Contains(p.links, n)
		if begun && links && !slices.Contains(unanswered, s.Node) {
			return s.Node.Name
		}
		begun = begun || s.Node.Name == after
	}
	return ""
}

// reaches says whether messages get to a member that belongs to this cluster.
func (m *Member) reaches(n paxos.NodeID) bool { return m.present(n) || m.findRelay(n, "", nil) != "" }

// Reached lists the members that this node reaches, including itself if it has a seat.
func (m *Member) Reached() (ns []paxos.NodeID) {
	for _, s := range m.cfg.Seats {
		if m.reaches(s.Node) {
			ns = append(ns, s.Node)
		}
	}
	return ns
}

// RecordRoute records the way of a message: see Node.Came.
func (m *Member) RecordRoute(now int64, from, relay string) {
	if p := m.peers[from]; p != nil {
		p.rerouted = now
	}
	m.route(from, relay)
}

// OnReplyOverdue is told that a member has not answered in time. A connection may have been silent for seconds
// before it is given up, so the next messages go another way. They stay with it once an answer has come
// that way. pause is how long a way is tried at least. Only who has answered the same question can be the relay: if
// all are slow, no way is better.
func (m *Member) OnReplyOverdue(now, minDwell int64, n paxos.NodeID, unanswered []paxos.NodeID) {
	was := m.relays.to(n.Name)
	relay := m.findRelay(n, was, unanswered)
	if p := m.peer(n.Name); relay != was && now-p.rerouted >= minDwell {
		p.rerouted = now
		m.route(n.Name, relay)
	}
}

// route makes the messages to a node go through a relay or, if that is "", over the own connection.
func (m *Member) route(name, relay string) {
	if m.relays.to(name) == relay {
		return
	}
	of := m.relays.copy()
	full := len(of) >= maxRoutes
	if full {
		clear(of)
	}
	of[name] = relay
	m.relays = &Relays{of: of}
	if relay == "" || full {
		m.reroute()
	}
}

// reroute forgets relays that are lost, and looks for some to the members that are not connected.
func (m *Member) reroute() {
	of := m.relays.copy()
	up := func(name string) bool { return m.peers[name] != nil && m.peers[name].connected }
	maps.DeleteFunc(of, func(_, relay string) bool { return !up(relay) }) // "" is nobody, too
	for _, s := range m.cfg.Seats {
		if name := s.Node.Name; name != m.self.Name && of[name] == "" && !up(name) {
			if relay := m.findRelay(s.Node, "", nil); relay != "" {
				of[name] = relay
			}
		}
	}
	if m.relays = nil; len(of) > 0 {
		m.relays = &Relays{of: of}
	}
}
