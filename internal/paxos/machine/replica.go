package machine

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// Replica is the voting part of a Node: its Member and its Acceptor.
type Replica struct {
	Member   *membership.Member
	Acceptor *acceptor.Acceptor
	// self is the member ID at startup. Only its name is constant: see Member.Self.
	self paxos.NodeID
	// linked are the connected nodes whose creation is known from the handshake.
	linked map[string]struct{}
}

// NewReplica returns an uninitialized replica. size is the size of a cluster that it bootstraps.
// seed must be random.
func NewReplica(self paxos.NodeID, creation uint32, size int, seed uint64, t paxos.Timing) *Replica {
	a := acceptor.NewAcceptor(self)
	a.InitChangeLog(seed)
	a.Ties.NodeUp(self.Name, creation)
	return &Replica{self: self, Acceptor: a, Member: membership.NewMember(self, creation, size, seed, t, a),
		linked: make(map[string]struct{})}
}

// Step handles a message whose receiver is the member or the acceptor, or a paxos.ValueRequest. now
// is in milliseconds since 1970 UTC.
func (r *Replica) Step(now int64, env paxos.Envelope, out *paxos.Output) { r.step(now, &env, out) }

// step is Step without a copy of the envelope.
func (r *Replica) step(now int64, env *paxos.Envelope, out *paxos.Output) {
	m := r.Member
	if marks, ok := env.Body.(paxos.Marks); ok { // addressed to the incarnation, not to the member
		m.OnMarks(env, marks, out)
		return
	}
	if env.To.Name != r.self.Name || env.To.Incarnation != 0 && env.To != m.Self() {
		return // for another node, or for an earlier member ID of this one
	}
	switch b := env.Body.(type) {
	case paxos.Hello:
		recorded := m.OnHello(env.From, b, out)
		if _, linked := r.linked[env.From.Name]; recorded && !linked && m.Connected(env.From) {
			r.Acceptor.Ties.NodeUp(env.From.Name, b.Creation)
		}
	case paxos.ValueRequest:
		out.Send(m.Config(), m.Self(), env.From, r.Acceptor.ServeValue(b))
	case paxos.Heartbeat:
		if m.Admits(env, out) && env.Epoch != 0 && m.Confirms() {
			r.Acceptor.Step(now, m.Config(), env.From, b, out)
		}
	default:
		if paxos.SpecOf(b).Receiver.Includes(paxos.Acceptor) {
			r.stepAcceptor(now, env, out)
		} else {
			m.Step(now, *env, out)
		}
	}
}

// stepAcceptor passes a request of this epoch to the acceptor, if the member may vote.
func (r *Replica) stepAcceptor(now int64, env *paxos.Envelope, out *paxos.Output) {
	m := r.Member
	if !m.Admits(env, out) || env.Epoch == 0 || !m.Voting() {
		return // a member does not promise, vote or reply before it has merged
	}
	switch request := env.Body.(type) {
	case paxos.InventoryRequest:
		r.Acceptor.Ask(m.Config(), env.From, m.ConnectedTo(env.From.Name), request, out)
	case paxos.PrefixRequest:
		r.Acceptor.AskPrefixes(m.Config(), env.From, m.ConnectedTo(env.From.Name), request, out)
	case paxos.Collect:
		if !m.KeepsTombstone(request.Key) {
			r.Acceptor.Step(now, m.Config(), env.From, env.Body, out)
		}
	default:
		r.Acceptor.Step(now, m.Config(), env.From, env.Body, out)
	}
}

// Linked records the creation from the handshake of a connected node, which need not run a store.
// Until PeerDown it takes precedence over the creation in a Hello, because a Hello of an earlier
// incarnation may arrive late.
func (r *Replica) Linked(name string, creation uint32) {
	r.linked[name] = struct{}{}
	r.Acceptor.Ties.NodeUp(name, creation)
}

// PeerDown records that the connection to a node is lost. The acceptor then suspects the ties to
// that node.
func (r *Replica) PeerDown(now int64, name string, out *paxos.Output) {
	r.Member.PeerDown(name, out)
	delete(r.linked, name)
	r.Acceptor.PeerDown(now, name, out)
}

// Load applies one write of an earlier incarnation. Loading all its writes in order, or the result
// of its State, restores the state of that incarnation.
func (r *Replica) Load(w paxos.Write) {
	if w.Kind == paxos.WriteMember {
		r.Member.Load(*w.Member)
	} else {
		r.Acceptor.Load(w)
	}
}

// Continue starts a new incarnation of the member whose state was loaded. It promises all reserved
// ballots and restarts an unfinished merge. incarnation must be higher than all earlier ones.
func (r *Replica) Continue(incarnation uint64, out *paxos.Output) {
	r.Acceptor.PromiseBelow(r.Member.Reserved())
	r.Member.Continue(incarnation, out)
}

// State iterates over writes that reproduce the replica's state, in a fixed order: the member
// state, then the floor and the records of each hash slot.
func (r *Replica) State(yield func(paxos.Write) bool) {
	if s := r.Member.State(); yield(paxos.Write{Kind: paxos.WriteMember, Member: &s}) {
		r.Acceptor.Writes(yield)
	}
}

// RecordRoute records that a message from a node arrived through relay, or directly if relay is
// empty. Replies take the same route.
func (n *Node) RecordRoute(from, relay string) { n.Member.RecordRoute(n.clock.monotonic, from, relay) }

// OnRelayFailed handles a message that this node was asked to relay but cannot, for lack of a
// connection. The sender's list of this member's connections is stale, so the list is sent again.
func (n *Node) OnRelayFailed(now int64, from string, out *paxos.Output) {
	n.stepVolatile(now, out, func(w *paxos.Output) { n.Member.SendLinks(paxos.NodeID{Name: from}, w) })
}

// canCallLocal reports whether the proposer may call the local acceptor directly. Such a call
// bypasses Member.Admits, so the configurations are compared here. A cluster of one is excluded,
// because the reply would complete the quorum before the request is registered.
func (n *Node) canCallLocal() bool {
	return n.hasQuorum && n.proposer.Config() == n.Member.Config() && n.Member.Config().Quorum() > 1
}

// localAcceptor implements the proposer's direct calls to the acceptor of the same node. A method
// reports false if the proposer has to send a message instead, for example because the reply must
// wait for a write.
type localAcceptor struct{ *Node }

func (n localAcceptor) Promise(key paxos.Key, b paxos.Ballot, out *paxos.Output) (paxos.Promise, bool) {
	if !n.canCallLocal() || !n.Acceptor.Promised(key).Less(b) {
		return paxos.Promise{}, false
	}
	if n.persistent && !(n.commits.Durable(n.Acceptor.SlotOf(key)) && n.Acceptor.Reserves(b)) {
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
	if !n.canCallLocal() || n.persistent && !n.commits.Durable(n.Acceptor.SlotOf(q.Key)) {
		return paxos.Answer{}, false
	}
	if !q.AllowsStub && n.Acceptor.IsEvicted(q.Key) {
		return paxos.Answer{}, false
	}
	m := n.Acceptor.Answer(n.clock.now, n.Member.Config(), q)
	if n.Trace != nil {
		n.traceCall(q, m)
	}
	return m, true
}

func (n localAcceptor) IsFinal(key paxos.Key) bool { return n.Acceptor.IsFinal(key) }

func (n localAcceptor) Gone(g paxos.Tie) { n.Acceptor.Ties.MarkGone(g) }

// traceCall passes Trace the request and the reply that a direct call replaces.
func (n *Node) traceCall(request, reply paxos.Body) {
	there := paxos.Envelope{From: n.ProposerID(), To: n.Member.Self(), Cluster: n.Member.Config().Cluster, Epoch: n.Member.Config().Epoch, Body: request}
	back := there
	back.From, back.To, back.Body = there.To, there.From, reply
	n.Trace(&paxos.Output{Messages: []paxos.Envelope{there, back}})
}

// ReplicaSnapshot has the state of one hash slot and the membership state of a replica. Together
// they determine how it replies to messages about keys of the slot, merges and chosen
// configurations.
type ReplicaSnapshot struct {
	Keys acceptor.Snapshot
	membership.MemberSnapshot
}

// Snapshot returns the state of one hash slot and of the member, without the state of its peers.
func (r *Replica) Snapshot(slot int) ReplicaSnapshot {
	return ReplicaSnapshot{Keys: r.Acceptor.Snapshot(slot), MemberSnapshot: r.Member.Snapshot()}
}

// Restore sets the state of r to s. r must store nothing in other slots and have no peers.
func (r *Replica) Restore(s ReplicaSnapshot) {
	r.Acceptor.Restore(s.Keys)
	r.Member.Restore(s.MemberSnapshot)
}
