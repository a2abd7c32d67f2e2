package machine

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// Replica is the part of a Node that votes: its Member and its Acceptor.
type Replica struct {
	Member   *membership.Member
	Acceptor *acceptor.Acceptor
	// self is the member ID at the start. Only its name is certain to stay: see Member.Self.
	self paxos.NodeID
	// linked are the nodes whose creation the network has reported.
	linked map[string]struct{}
}

// NewReplica starts a fresh node. size is the wanted size of the cluster; seed must be
// random.
func NewReplica(self paxos.NodeID, creation uint32, size int, seed uint64, t paxos.Timing) *Replica {
	a := acceptor.NewAcceptor(self)
	a.InitChangeLog(seed)
	a.NodeUp(self.Name, creation)
	return &Replica{self: self, Acceptor: a, Member: membership.NewMember(self, creation, size, seed, t, a),
		linked: make(map[string]struct{})}
}

// Step handles a message that is for this node and not for a proposer (see ForProposer).
// now is in milliseconds since 1970 UTC.
func (r *Replica) Step(now int64, env paxos.Envelope, out *paxos.Output) {
	m := r.Member
	if marks, ok := env.Body.(paxos.Marks); ok { // addressed to the incarnation, not to the member
		m.OnMarks(&env, marks, out)
		return
	}
	if env.To.Name != r.self.Name || env.To.Incarnation != 0 && env.To != m.Self() {
		return // for an earlier life of this node
	}
	switch b := env.Body.(type) {
	case paxos.Hello:
		recorded := m.OnHello(env.From, b, out)
		if _, linked := r.linked[env.From.Name]; recorded && !linked && m.Connected(env.From) {
			r.Acceptor.NodeUp(env.From.Name, b.Creation)
		}
	case paxos.InventoryRequest, paxos.Prepare, paxos.Accept, paxos.Query, paxos.Inspect, paxos.Collect, paxos.Chosen:
		if !m.Admits(&env, out) || env.Epoch == 0 || !m.Voting() {
			return // a seat gives no promise, vote or answer before its state is merged
		}
		if request, ok := b.(paxos.InventoryRequest); ok {
			r.Acceptor.Ask(m.Config(), env.From, m.ConnectedTo(env.From.Name), request, out)
		} else {
			r.Acceptor.Step(now, m.Config(), env.From, b, out)
		}
	default:
		m.Step(now, env, out)
	}
}

// Linked records the creation that a connected node gave in the handshake of the
// connection, even if it does not run the store. That holds until PeerDown, whatever a
// Hello says, because a Hello of an earlier life may come late.
func (r *Replica) Linked(name string, creation uint32) {
	r.linked[name] = struct{}{}
	r.Acceptor.NodeUp(name, creation)
}

// PeerDown records that the connection to a node is lost, and has the acceptor find what
// is suspected because of that.
func (r *Replica) PeerDown(now int64, name string, out *paxos.Output) {
	r.Member.PeerDown(name, out)
	delete(r.linked, name)
	r.Acceptor.PeerDown(now, name, out)
}

// Load applies one write of an earlier life. A new replica that loads all writes of a
// life in order, or the result of its State, has the same content as that life.
func (r *Replica) Load(w paxos.Write) {
	if w.Kind == paxos.WriteMember {
		r.Member.Load(*w.Member)
	} else {
		r.Acceptor.Load(w)
	}
}

// Continue begins another life of the identity whose writes were loaded. Its proposals
// have the new life's identity, and a merge that was running begins again. The life's
// incarnation must be above those of all earlier ones.
func (r *Replica) Continue(incarnation uint64, out *paxos.Output) {
	r.Acceptor.PromiseBelow(r.Member.Reserved())
	r.Member.Continue(incarnation, out)
}

// State returns writes that give the current content of the replica, in a fixed order:
// the member, and slot by slot the floor and the records. Use it with range.
func (r *Replica) State(yield func(paxos.Write) bool) {
	if s := r.Member.State(); yield(paxos.Write{Kind: paxos.WriteMember, Member: &s}) {
		r.Acceptor.Writes(yield)
	}
}

// RecordRoute records that a message of another node came through a relay or, if relay is empty, over the
// own connection. Answers go back the same way.
func (n *Node) RecordRoute(from, relay string) { n.Member.RecordRoute(n.clock.monotonic, from, relay) }

// OnRelayFailed records that another node sent this one a message to pass on, and there is no connection to do so. That node has
// missed what it was told.
func (n *Node) OnRelayFailed(now int64, from string, out *paxos.Output) {
	n.stepVolatile(now, out, func(w *paxos.Output) { n.Member.SendLinks(paxos.NodeID{Name: from}, w) })
}

// canCallLocal says whether the proposer may call the acceptor. A call goes past the gate, so the
// epochs are compared here. In a cluster of one the answer would be the last before the question
// is asked.
func (n *Node) canCallLocal() bool {
	return n.hasQuorum && n.proposer.Config() == n.Member.Config() && n.Member.Config().Quorum() > 1
}

// localAcceptor is the acceptor of a node for its proposer.
type localAcceptor struct{ *Node }

func (n localAcceptor) Promise(key paxos.Key, b paxos.Ballot, out *paxos.Output) (paxos.Promise, bool) {
	if !n.canCallLocal() || !n.Acceptor.Promised(key).Less(b) {
		return paxos.Promise{}, false
	}
	if n.persistent && !(n.commits.Durable(paxos.SlotOf(key)) && n.Acceptor.Reserves(b)) {
		return paxos.Promise{}, false
	}
	m := n.Acceptor.Promise(n.clock.now, n.Member.Config(), key, b, out)
	if n.Trace != nil {
		n.traceCall(paxos.Prepare{Key: key, Ballot: b}, m)
	}
	return m, true
}

func (n localAcceptor) Vote(m paxos.Accept, out *paxos.Output) bool {
	if n.persistent || !n.canCallLocal() || m.Ballot.Less(n.Acceptor.Promised(m.Key)) {
		return false
	}
	n.Acceptor.Vote(n.Member.Config(), m.Key, m.Ballot, m.Entry, out)
	if n.Trace != nil {
		n.traceCall(m, paxos.Accepted{Key: m.Key, Ballot: m.Ballot})
	}
	return true
}

func (n localAcceptor) Read(q paxos.Query) (paxos.Answer, bool) {
	if !n.canCallLocal() || n.persistent && !n.commits.Durable(paxos.SlotOf(q.Key)) {
		return paxos.Answer{}, false
	}
	m := n.Acceptor.Answer(n.clock.now, n.Member.Config(), q)
	if n.Trace != nil {
		n.traceCall(q, m)
	}
	return m, true
}

func (n localAcceptor) Gone(g paxos.Tie) { n.Acceptor.MarkGone(g) }

// traceCall gives Trace the messages that a call stands for.
func (n *Node) traceCall(request, reply paxos.Body) {
	there := paxos.Envelope{From: n.ProposerID(), To: n.Member.Self(), Cluster: n.Member.Config().Cluster, Epoch: n.Member.Config().Epoch, Body: request}
	back := there
	back.From, back.To, back.Body = there.To, there.From, reply
	n.Trace(&paxos.Output{Messages: []paxos.Envelope{there, back}})
}

// ReplicaSnapshot is what a replica holds in a slot, and its state in the chain of
// configurations. That decides how it answers messages about keys of the slot, merges,
// and configurations that were chosen.
type ReplicaSnapshot struct {
	Keys acceptor.Snapshot
	membership.MemberSnapshot
}

// Snapshot reads one slot and the state of the member, but not what it knows about peers.
func (r *Replica) Snapshot(slot int) ReplicaSnapshot {
	return ReplicaSnapshot{Keys: r.Acceptor.Snapshot(slot), MemberSnapshot: r.Member.Snapshot()}
}

// Restore sets the state of r to s. r must hold nothing in other slots and have no peers.
func (r *Replica) Restore(s ReplicaSnapshot) {
	r.Acceptor.Restore(s.Keys)
	r.Member.Restore(s.MemberSnapshot)
}
