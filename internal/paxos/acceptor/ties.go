package acceptor

import (
	"iter"
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// ties is what an acceptor knows about the ties of the live entries that it holds. Nodes
// are known by their creation. If a node is not connected with the creation that a tie
// names, the tie is suspected. A connection with another creation does not prove that the
// tie is gone: creations have no order, and if this node has not noticed a restart, the
// tie may belong to the later life. Only for its own name does this node know that no
// other life runs.
type ties struct {
	// self is the name of this node.
	self    string
	watched watchedTies
	// swept is how many parts the current sweep has checked.
	swept int
	// voters are the names of the connected members that vote.
	voters []string
	// byKey finds the watched ties to a key.
	byKey containers.Map[paxos.Key, []paxos.Tie]
	keys  keyTies
	// nodes holds the creation of each connected node, and of this one.
	nodes map[string]uint32
	// ahead is how far this node's clock is ahead of those of a quorum, in milliseconds, as
	// far as that is known. It decides when to look at deadlines, and never what to say of
	// them.
	ahead int64
	// everConnected are the nodes that have been connected since this life began. It is nil once
	// the life is old enough to have met them all. A connection that never existed was
	// not lost; without this, members that restart together would erase everything that
	// is tied to the nodes whose connections come up last.
	everConnected map[string]struct{}
	// heard has the nodes from which data has arrived since a handover began; nil if there is no handover.
	heard map[string]struct{}
	// reported has the recent suspicions of each node.
	reported map[string]reported
}

func newTies(self string) ties {
	return ties{self: self, nodes: make(map[string]uint32)}
}

// state is the state of a tie at now (milliseconds since 1970 UTC).
func (g *ties) state(now int64, d paxos.Tie) paxos.TieState {
	if g.watched.gone > 0 {
		if w := g.watched.get(d); w != nil && w.gone {
			return paxos.Gone
		}
	}
	return g.evaluate(now, d)
}

// evaluate is the state of a tie whose end was not reported.
func (g *ties) evaluate(now int64, d paxos.Tie) paxos.TieState {
	switch d.Kind {
	case paxos.TieTime:
		if now >= d.Deadline {
			return paxos.Suspect // no single clock ends anything
		}
	case paxos.TiePID, paxos.TieNode:
		creation, connected := g.nodes[d.Node]
		switch {
		case connected && creation == d.Creation:
			return paxos.Holds
		case d.Node == g.self:
			return paxos.Gone
		case g.withholds(d.Node):
		case !g.inStartupGrace(d.Node):
			return paxos.Suspect
		}
	}
	return paxos.Holds
}

// mayBeErasable says whether it is worth trying to erase what has this tie, if its end was not
// reported.
func (g *ties) mayBeErasable(now int64, d paxos.Tie) bool {
	if d.Kind == paxos.TieTime {
		now -= g.ahead
	}
	return g.evaluate(now, d) != paxos.Holds
}

// inStartupGrace says whether a node has not been met yet.
func (g *ties) inStartupGrace(name string) bool {
	_, connected := g.everConnected[name]
	return g.everConnected != nil && !connected
}

// worst is the worst state of several ties.
func (g *ties) worst(now int64, ds []paxos.Tie) paxos.TieState {
	s := paxos.Holds
	for _, d := range ds {
		s = max(s, g.state(now, d))
	}
	return s
}

// delegatesMonitor says whether this node leaves it to another member to observe a process there: the
// member that put the entry has it itself, and erases it when the process ends. Usually that is
// long before this node would have asked about the process. Sweeps see to those that stay. While
// the other member merges, it misses entries, so nothing is left to it.
func (g *ties) delegatesMonitor(e *paxos.Entry, d paxos.Tie) bool {
	return d.Kind == paxos.TiePID && d.Node == e.Rev.Proposer.Name && d.Node != g.self && slices.Contains(g.voters, d.Node)
}

// watch starts watching the ties of an entry of key.
func (g *ties) watch(key paxos.Key, e *paxos.Entry, out *paxos.Output) {
	for _, d := range e.Ties {
		w := g.watched.get(d)
		if w == nil {
			w = g.watched.add(d)
			if d.Kind == paxos.TieKey {
				g.byKey.Set(paxos.Key(d.Subject), append(g.byKey.Items[paxos.Key(d.Subject)], d))
				g.keys.begin(d, w)
			}
		}
		if d.Kind == paxos.TiePID && !w.monitored && !g.delegatesMonitor(e, d) {
			w.startMonitor(d, out)
		}
		w.keys.add(key)
	}
}

// unwatch ends what watch began for old, except for the ties that next has, too; next may be nil.
func (g *ties) unwatch(key paxos.Key, old, next *paxos.Entry, out *paxos.Output) {
	for _, d := range old.Ties {
		w := g.watched.get(d)
		if w == nil || next != nil && slices.Contains(next.Ties, d) {
			continue
		}
		w.keys.remove(key)
		if w.keys.empty() {
			g.forget(d)
			if w.monitored {
				out.Watches = append(out.Watches, paxos.MonitorChange{Tie: d, Off: true})
			}
		}
	}
}

func (g *ties) forget(d paxos.Tie) {
	g.watched.remove(d)
	if d.Kind != paxos.TieKey {
		return
	}
	key := paxos.Key(d.Subject)
	if rest := slices.DeleteFunc(g.byKey.Items[key], func(x paxos.Tie) bool { return x == d }); len(rest) > 0 {
		g.byKey.Set(key, rest)
	} else {
		g.byKey.Delete(key)
	}
}

// TieState is the state of a tie at now (milliseconds since 1970 UTC).
func (a *Acceptor) TieState(now int64, d paxos.Tie) paxos.TieState { return a.ties.state(now, d) }

// Lost says whether one of several ties is gone, or its node is not connected. Deadlines do not
// count, because the clocks of the members may be apart.
func (a *Acceptor) Lost(now int64, ds []paxos.Tie) bool {
	return slices.ContainsFunc(ds, func(d paxos.Tie) bool { return d.Kind != paxos.TieTime && a.ties.state(now, d) != paxos.Holds })
}

// SetAhead tells how far this node's clock is ahead of those of a quorum, in milliseconds, as far as that is
// known.
func (a *Acceptor) SetAhead(ms int64) { a.ties.ahead = ms }

// This is what an acceptor is told about the ties of its entries.

// Learn records that e was chosen for key. Earlier revs of key are erased or replaced, so
// keys that are tied to them are erased. Entries that were only accepted do not count.
func (a *Acceptor) Learn(key paxos.Key, e *paxos.Entry) {
	for _, g := range slices.Clone(a.ties.byKey.Items[key]) {
		if g.Rev.Less(e.Rev) {
			a.MarkGone(g)
		}
	}
}

// MarkGone records that a tie ended for good: what has it is down. This
// is never undone while the tie is watched.
func (a *Acceptor) MarkGone(g paxos.Tie) {
	if w := a.ties.watched.get(g); w != nil && !w.gone {
		a.ties.watched.markGone(w)
		a.requestErasure(g, w)
	}
}

// NodeUp records that a node is connected, with its creation.
func (a *Acceptor) NodeUp(name string, creation uint32) {
	a.ties.nodes[name] = creation
	a.NodeHeard(name)
	if a.ties.everConnected != nil {
		a.ties.everConnected[name] = struct{}{}
	}
}

// NodeDown records that the connection to a node is lost. What runs there is suspected
// from now on, but not gone.
func (a *Acceptor) NodeDown(name string) { delete(a.ties.nodes, name) }

// Ties yields what entries here are tied to, in any order.
func (a *Acceptor) Ties() iter.Seq[paxos.Tie] {
	return func(yield func(paxos.Tie) bool) {
		for g := range a.ties.watched.all() {
			if !yield(g) {
				return
			}
		}
	}
}

// Watched lists the processes, in order, that this acceptor wants observed. A monitor that was
// restarted has to observe them again.
func (a *Acceptor) Watched() []paxos.Tie {
	gs := make([]paxos.Tie, 0, a.ties.watched.n)
	for g, w := range a.ties.watched.all() {
		if w.monitored {
			gs = append(gs, g)
		}
	}
	slices.SortFunc(gs, paxos.Tie.Compare)
	return gs
}

// Creation is the creation of a connected node, or 0 if it is not connected.
func (a *Acceptor) Creation(name string) uint32 { return a.ties.nodes[name] }

// BeginStartupGrace makes the acceptor wait, until HasMet, for the nodes that keys are tied to, before it suspects those
// that it has not met.
func (a *Acceptor) BeginStartupGrace() {
	if g := &a.ties; g.everConnected == nil {
		g.everConnected = map[string]struct{}{g.self: {}}
	}
}

// EndStartupGrace ends what Meet began: every node that is not connected is suspected from now on.
func (a *Acceptor) EndStartupGrace() { a.ties.everConnected = nil }

// PeerDown records that the connection to a node is lost, forgets the questions that it has asked, and begins
// a new Sweep, which finds what is suspected because of that.
func (a *Acceptor) PeerDown(now int64, name string, out *paxos.Output) {
	a.changes.polls.removeNode(name)
	a.NodeDown(name)
	a.ties.swept = 0
	a.Sweep(now, out)
}

// SetVoters tells the acceptor the names of the connected members that vote. It keeps the slice.
func (a *Acceptor) SetVoters(voters []string) { a.ties.voters = voters }
