package acceptor

import (
	"iter"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// ties tracks the state of the ties of an acceptor's live entries. A tie names its node's creation,
// and is suspected unless the node is connected with that creation. A connection with another
// creation does not prove that the tie is gone: creations are unordered, so if this node has not
// noticed a restart, the tie may belong to the newer incarnation. Only for its own name does a node
// know that no other incarnation is running.
//
// Two incarnations must therefore have different creations. Package dist draws them at random.
// ergo's own network stack uses the Unix second of the start, so a put waits while the creation of
// a tie equals the current second (awaitUnique in package bucket). An incarnation that has a tie
// has then outlived that second, provided that the two nodes' clocks agree and are not set back.
type ties struct {
	// self is the name of this node.
	self    string
	watched watchedTies
	// swept is the number of parts that the current sweep has checked.
	swept int
	// voters are the names of the connected members that vote.
	voters []string
	// byKey indexes the watched ties to keys by their target key.
	byKey containers.Map[paxos.Key, []paxos.Tie]
	keys  keyTies
	// nodes holds the creation of each connected node, and of this one.
	nodes map[string]uint32
	// ahead is the estimated lead of this node's clock over the clocks of a quorum, in
	// milliseconds. It determines when deadlines are checked, and never the state reported for
	// them.
	ahead int64
	// everConnected has the nodes that have been connected since this incarnation started; it is
	// nil outside the startup grace period. Other nodes are not suspected yet. Otherwise members
	// that restart together would erase the keys tied to whichever node reconnects last.
	everConnected map[string]struct{}
	// heard has the nodes from which data has arrived since a handover began; nil if there is no
	// handover.
	heard map[string]struct{}
	// reported has the recent suspicions of each node.
	reported map[string]reported
}

func newTies(self string) ties {
	return ties{self: self, nodes: make(map[string]uint32)}
}

// state returns the state of a tie at now (milliseconds since 1970 UTC).
func (g *ties) state(now int64, d paxos.Tie) paxos.TieState {
	if g.watched.gone > 0 {
		if w := g.watched.get(d); w != nil && w.gone {
			return paxos.Gone
		}
	}
	return g.evaluate(now, d)
}

// evaluate derives the state of a tie that is not marked as gone from the clock and the
// connections.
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

// mayBeErasable reports whether an erasure is worth trying for a tie that is not marked as gone. It
// evaluates deadlines on the estimated clock of a quorum.
func (g *ties) mayBeErasable(now int64, d paxos.Tie) bool {
	if d.Kind == paxos.TieTime {
		now -= g.ahead
	}
	return g.evaluate(now, d) != paxos.Holds
}

// inStartupGrace reports whether the startup grace period is running and the named node has not
// connected yet.
//
// The grace period only removes suspicions, and does not affect ties that are gone. A member is
// never required to suspect, and each round asks again. Holds is never used as evidence: an entry
// that is not erasable is returned only if it is known to be chosen. In the model checker any reply
// may report any state, so its runs include this rule. The simulator and
// TestStartupGraceDelaysSuspicion check the rule itself, and tests/mutants/kept_test.go breaks it.
//
// The cost is that the keys of a node that stopped while the members were down are erased up to one
// grace period later. A restarted member also forgets which ties were gone, and has to observe that
// again. Any entry may be erasable in one round and not in the next, so neither adds a new case.
func (g *ties) inStartupGrace(name string) bool {
	_, connected := g.everConnected[name]
	return g.everConnected != nil && !connected
}

// worst returns the worst state among ds: gone, then suspect, then holds.
func (g *ties) worst(now int64, ds []paxos.Tie) paxos.TieState {
	s := paxos.Holds
	for i := range ds {
		s = max(s, g.state(now, ds[i]))
	}
	return s
}

// delegatesMonitor reports whether this node leaves the monitoring of a tied process to the member
// on which it runs. That member put the entry, stores it, and erases it when the process exits,
// usually long before a remote monitor would be set up. Sweeps start monitors for entries that last
// longer. A merging member misses entries, so nothing is delegated to it.
func (g *ties) delegatesMonitor(e *paxos.Entry, d paxos.Tie) bool {
	return d.Kind == paxos.TiePID && d.Node == e.Rev.Proposer.Name && d.Node != g.self && slices.Contains(g.voters, d.Node)
}

// watch starts watching the ties of an entry of key.
func (g *ties) watch(key paxos.Key, e *paxos.Entry, out *paxos.Output) {
	for _, d := range e.Ties {
		if d.IsMutable() {
			continue // it never ends
		}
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

// unwatch stops watching the ties of old for key, except those of the entries that the record r
// stores now. r may be nil.
func (g *ties) unwatch(key paxos.Key, old *paxos.Entry, r *record, out *paxos.Output) {
	for _, d := range old.Ties {
		if d.IsMutable() {
			continue
		}
		w := g.watched.get(d)
		if w == nil || r != nil && r.tiedTo(d) != nil {
			continue
		}
		w.keys.remove(key)
		if w.keys.empty() {
			g.forget(w)
			if w.monitored {
				out.Monitors = append(out.Monitors, paxos.MonitorChange{Tie: d, Off: true})
			}
		}
	}
}

func (g *ties) forget(w *watched) {
	g.watched.remove(w)
	d := &w.tie
	if d.Kind != paxos.TieKey {
		return
	}
	key := paxos.Key(d.Subject)
	if rest := slices.DeleteFunc(g.byKey.Items[key], func(x paxos.Tie) bool { return x == *d }); len(rest) > 0 {
		g.byKey.Set(key, rest)
	} else {
		g.byKey.Delete(key)
	}
}

// TieState returns the state of a tie at now (milliseconds since 1970 UTC).
func (a *Acceptor) TieState(now int64, d paxos.Tie) paxos.TieState { return a.ties.state(now, d) }

// Lost reports whether any of the ties is gone, or suspected because its node is disconnected.
// Deadlines do not count, because the members' clocks may differ.
func (a *Acceptor) Lost(now int64, ds []paxos.Tie) bool {
	return slices.ContainsFunc(ds, func(d paxos.Tie) bool { return d.Kind != paxos.TieTime && a.ties.state(now, d) != paxos.Holds })
}

// SetAhead sets the estimated lead of this node's clock over the clocks of a quorum, in
// milliseconds.
func (a *Acceptor) SetAhead(ms int64) { a.ties.ahead = ms }

// Learn records that e was chosen for key. That ends all earlier tenures of key, so ties to them
// are marked as gone. An entry that is only accepted must not be passed.
func (a *Acceptor) Learn(key paxos.Key, e *paxos.Entry) {
	for _, g := range slices.Clone(a.ties.byKey.Items[key]) {
		if e.Supersedes(g.Rev) {
			a.MarkGone(g)
		}
	}
}

// MarkGone marks a watched tie as gone and requests the erasure of its entries. The mark stays for
// as long as the tie is watched.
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

// NodeDown records that the connection to a node is lost. Ties to the node and its processes become
// suspect, not gone.
func (a *Acceptor) NodeDown(name string) { delete(a.ties.nodes, name) }

// Ties yields the ties of the acceptor's entries, in no particular order.
func (a *Acceptor) Ties() iter.Seq[paxos.Tie] {
	return func(yield func(paxos.Tie) bool) {
		for g := range a.ties.watched.all() {
			if !yield(g) {
				return
			}
		}
	}
}

// Watched returns the sorted ties to processes that must be monitored, so that a restarted monitor
// can set them up again.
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

// Creation returns the creation of a connected node, or 0 if it is not connected.
func (a *Acceptor) Creation(name string) uint32 { return a.ties.nodes[name] }

// BeginStartupGrace starts the startup grace period: until EndStartupGrace, the acceptor does not
// suspect a node that has never been connected.
func (a *Acceptor) BeginStartupGrace() {
	if g := &a.ties; g.everConnected == nil {
		g.everConnected = map[string]struct{}{g.self: {}}
	}
}

// EndStartupGrace ends the startup grace period: every disconnected node is suspected from now on.
func (a *Acceptor) EndStartupGrace() { a.ties.everConnected = nil }

// PeerDown records that the connection to a node is lost, drops the node's long polls, and restarts
// the sweep to find the ties that are now suspect.
func (a *Acceptor) PeerDown(now int64, name string, out *paxos.Output) {
	a.changes.polls.removeNode(name)
	a.NodeDown(name)
	a.ties.swept = 0
	a.Sweep(now, out)
}

// SetVoters sets the names of the connected members that vote. It retains the slice.
func (a *Acceptor) SetVoters(voters []string) { a.ties.voters = voters }
