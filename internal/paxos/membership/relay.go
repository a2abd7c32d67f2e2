package membership

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// If two nodes cannot connect but are both connected to a member, that member relays their
// messages. To the receiver a relayed message is only a delayed one. A relay uses only its direct
// connections, so there are no routing loops. One hop is enough: in a connected cluster of up to
// five members, each is at most one relay away from a quorum.
//
// Messages that depend on a connection or describe connections are not relayed: see
// paxos.Spec.Relayable. So ties and membership depend only on direct connections.
//
// paxos.Envelope.Direct excludes further messages. A put that a lost connection can erase, a
// Confirm and a Heartbeat are themselves the evidence that the connection works. The lock queue
// needs the capability exchange, which is direct too. Suspicions also follow direct connections: a
// node that a quorum has lost loses its tied keys, even though its messages still arrive.

// Relays is an immutable routing table. Member.Relays returns the current one. A nil table routes
// everything directly.
type Relays struct {
	// of maps the name of a receiver to the name of its relay.
	of map[string]string
}

// maxRoutes bounds the routing table. A route that is dropped is learned again from the node's next
// message.
const maxRoutes = 1000

// Next returns the name of the next hop of a message: its relay or its receiver.
func (r *Relays) Next(e *paxos.Envelope) string {
	if r != nil && !e.Direct && paxos.SpecOf(e.Body).Relayable {
		if relay := r.of[e.To.Name]; relay != "" {
			return relay
		}
	}
	return e.To.Name
}

// to returns the relay for a node, or "".
func (r *Relays) to(name string) string {
	if r == nil {
		return ""
	}
	return r.of[name]
}

// copy returns a mutable copy of the table.
func (r *Relays) copy() map[string]string {
	if r == nil {
		return make(map[string]string)
	}
	return maps.Clone(r.of)
}

// Has reports whether messages to a node are relayed.
func (r *Relays) Has(name string) bool { return r.to(name) != "" }

// Relays returns the current routing table, or nil if all routes are direct.
func (m *Member) Relays() *Relays { return m.relays }

// broadcastLinks sends this member's links to all peers if they have changed.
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

// SendLinks sends one node the list of members to which this one can relay.
func (m *Member) SendLinks(n paxos.NodeID, out *paxos.Output) {
	out.Messages = append(out.Messages, paxos.Envelope{From: m.self, To: n, Body: paxos.Links{Members: m.sentLinks}})
}

// links returns the members to which this one can relay: the connected voters that support relays.
// It includes this node, so that a member's list is never empty.
func (m *Member) links() (ns []paxos.NodeID) {
	if !m.cfg.Has(m.self) {
		return nil
	}
	for _, s := range m.cfg.Seats {
		if s.Node == m.self || m.votes(s.Node) && m.supportsRelays(s.Node) {
			ns = append(ns, s.Node)
		}
	}
	return ns
}

// onLinks records the links of another member, and updates the routes.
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
	m.broadcastLinks(out) // the sender's first list adds it to this member's links
}

// findRelay returns the first member that can relay to n and is not in unanswered, or "". If after
// is not empty, the search starts after the member with that name.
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

// reaches reports whether a member of this cluster is reachable, directly or through a relay.
func (m *Member) reaches(n paxos.NodeID) bool { return m.present(n) || m.findRelay(n, "", nil) != "" }

// Reached returns the reachable members, including this node if it is one.
func (m *Member) Reached() (ns []paxos.NodeID) {
	for _, s := range m.cfg.Seats {
		if m.reaches(s.Node) {
			ns = append(ns, s.Node)
		}
	}
	return ns
}

// RecordRoute records that a message from a node arrived through relay, or directly if relay is
// empty, and makes that the route to the node.
func (m *Member) RecordRoute(now int64, from, relay string) {
	if p := m.peers[from]; p != nil {
		p.rerouted = now
	}
	m.route(from, relay)
}

// OnReplyOverdue switches to the next route to a member that has not replied in time, because a
// dead connection takes seconds to time out. A route is tried for at least minDwell milliseconds,
// and is kept once a reply arrives over it. Members in unanswered, which have not replied to the
// same request, are not used as relays: if all are slow, no route is better.
func (m *Member) OnReplyOverdue(now, minDwell int64, n paxos.NodeID, unanswered []paxos.NodeID) {
	was := m.relays.to(n.Name)
	relay := m.findRelay(n, was, unanswered)
	if p := m.peer(n.Name); relay != was && now-p.rerouted >= minDwell {
		p.rerouted = now
		m.route(n.Name, relay)
	}
}

// route sets the relay for a node. An empty relay selects the direct connection.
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

// reroute drops the routes through disconnected relays, and finds relays for the disconnected
// members.
func (m *Member) reroute() {
	of := m.relays.copy()
	up := func(name string) bool { return m.peers[name] != nil && m.peers[name].connected }
	maps.DeleteFunc(of, func(_, relay string) bool { return !up(relay) }) // also drops the direct routes, whose relay is ""
	for _, s := range m.cfg.Seats {
		if name := s.Node.Name; name != m.self.Name && of[name] == "" && !up(name) {
			if relay := m.findRelay(s.Node, "", nil); relay != "" {
				of[name] = relay
			}
		}
	}
	m.relays = nil
	if len(of) > 0 {
		m.relays = &Relays{of: of}
	}
}
