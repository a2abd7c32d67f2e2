package ties

import (
	"iter"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Tracker has the state of the ties of an acceptor's live entries. A tie names its node's creation,
// and is suspected unless the node is connected with that creation. A connection with another
// creation does not prove that the tie is gone: creations are unordered, so if this node has not
// noticed a restart, the tie may belong to the newer incarnation. Only for its own name does a node
// know that no other incarnation is running.
//
// Two incarnations must therefore have different creations. Package dist draws them at random.
// ergo's own network stack uses the Unix second of the start, so a put waits while the creation of
// a tie equals the current second (awaitUnique in package bucket). An incarnation that has a tie
// has then outlived that second, provided that the two nodes' clocks agree and are not set back.
type Tracker struct {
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
	// window is the suspicion window in milliseconds: see paxos.Timing.Suspicion.
	window int64
	// pendingErasures is drained by TakeErasures.
	pendingErasures []Erasure
}

// Entries is what a Tracker reads of its acceptor.
type Entries interface {
	// Entry returns the accepted entry of a key, or nil.
	Entry(paxos.Key) *paxos.Entry
}

// MakeTracker returns a tracker without ties for the node with the name self.
func MakeTracker(self string) Tracker {
	return Tracker{self: self, nodes: make(map[string]uint32), window: paxos.MaxSuspicion}
}

// Wiped stops all monitors, and returns the tracker of an acceptor that has deleted all its
// records. It keeps the connections, the clock estimate, the startup grace period and a handover.
func (t *Tracker) Wiped(out *paxos.Output) Tracker {
	for _, d := range t.Monitored() {
		out.Monitors = append(out.Monitors, paxos.MonitorChange{Tie: d, Off: true})
	}
	return Tracker{self: t.self, window: t.window,
		nodes: t.nodes, everConnected: t.everConnected, ahead: t.ahead, heard: t.heard}
}

// State returns the state of a tie at now (milliseconds since 1970 UTC).
func (t *Tracker) State(now int64, d paxos.Tie) paxos.TieState {
	if t.watched.gone > 0 {
		if w := t.watched.get(d); w != nil && w.gone {
			return paxos.Gone
		}
	}
	return t.evaluate(now, d)
}

// evaluate derives the state of a tie that is not marked as gone from the clock and the
// connections.
func (t *Tracker) evaluate(now int64, d paxos.Tie) paxos.TieState {
	switch d.Kind {
	case paxos.TieTime:
		if now >= d.Deadline {
			return paxos.Suspect // no single clock ends anything
		}
	case paxos.TiePID, paxos.TieNode:
		creation, connected := t.nodes[d.Node]
		switch {
		case connected && creation == d.Creation:
			return paxos.Holds
		case d.Node == t.self:
			return paxos.Gone
		case t.withholds(d.Node):
		case !t.inStartupGrace(d.Node):
			return paxos.Suspect
		}
	}
	return paxos.Holds
}

// mayBeErasable reports whether an erasure is worth trying for a tie that is not marked as gone. It
// evaluates deadlines on the estimated clock of a quorum.
func (t *Tracker) mayBeErasable(now int64, d paxos.Tie) bool {
	if d.Kind == paxos.TieTime {
		now -= t.ahead
	}
	return t.evaluate(now, d) != paxos.Holds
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
func (t *Tracker) inStartupGrace(name string) bool {
	_, connected := t.everConnected[name]
	return t.everConnected != nil && !connected
}

// Worst returns the worst state among ds: gone, then suspect, then holds.
func (t *Tracker) Worst(now int64, ds []paxos.Tie) paxos.TieState {
	s := paxos.Holds
	for i := range ds {
		s = max(s, t.State(now, ds[i]))
	}
	return s
}

// delegatesMonitor reports whether this node leaves the monitoring of a tied process to the member
// on which it runs. That member put the entry, stores it, and erases it when the process exits,
// usually long before a remote monitor would be set up. Sweeps start monitors for entries that last
// longer. A merging member misses entries, so nothing is delegated to it.
func (t *Tracker) delegatesMonitor(e *paxos.Entry, d paxos.Tie) bool {
	return d.Kind == paxos.TiePID && d.Node == e.Rev.Proposer.Name && d.Node != t.self && slices.Contains(t.voters, d.Node)
}

// Watch starts watching the ties of an entry of key.
func (t *Tracker) Watch(key paxos.Key, e *paxos.Entry, out *paxos.Output) {
	for _, d := range e.Ties {
		if d.IsMutable() {
			continue // it never ends
		}
		w := t.watched.get(d)
		if w == nil {
			w = t.watched.add(d)
			if d.Kind == paxos.TieKey {
				t.byKey.Set(paxos.Key(d.Subject), append(t.byKey.Items[paxos.Key(d.Subject)], d))
				t.keys.begin(d, w)
			}
		}
		if d.Kind == paxos.TiePID && !w.monitored && !t.delegatesMonitor(e, d) {
			w.startMonitor(d, out)
		}
		w.keys.add(key)
	}
}

// Unwatch stops watching the ties of old for key, except those of the entries that the acceptor
// still stores for it, which may be nil.
func (t *Tracker) Unwatch(key paxos.Key, old *paxos.Entry, out *paxos.Output, stored ...*paxos.Entry) {
	for _, d := range old.Ties {
		if d.IsMutable() {
			continue
		}
		w := t.watched.get(d)
		if w == nil || FirstWith(d, stored...) != nil {
			continue
		}
		w.keys.remove(key)
		if w.keys.empty() {
			t.forget(w)
			if w.monitored {
				out.Monitors = append(out.Monitors, paxos.MonitorChange{Tie: d, Off: true})
			}
		}
	}
}

// FirstWith returns the first live entry that has a tie, or nil.
func FirstWith(d paxos.Tie, entries ...*paxos.Entry) *paxos.Entry {
	for _, e := range entries {
		if e.Live() && slices.Contains(e.Ties, d) {
			return e
		}
	}
	return nil
}

func (t *Tracker) forget(w *watched) {
	t.watched.remove(w)
	d := &w.tie
	if d.Kind != paxos.TieKey {
		return
	}
	key := paxos.Key(d.Subject)
	if rest := slices.DeleteFunc(t.byKey.Items[key], func(x paxos.Tie) bool { return x == *d }); len(rest) > 0 {
		t.byKey.Set(key, rest)
	} else {
		t.byKey.Delete(key)
	}
}

// Lost reports whether any of the ties is gone, or suspected because its node is disconnected.
// Deadlines do not count, because the members' clocks may differ.
func (t *Tracker) Lost(now int64, ds []paxos.Tie) bool {
	return slices.ContainsFunc(ds, func(d paxos.Tie) bool { return d.Kind != paxos.TieTime && t.State(now, d) != paxos.Holds })
}

// SetAhead sets the estimated lead of this node's clock over the clocks of a quorum, in
// milliseconds.
func (t *Tracker) SetAhead(ms int64) { t.ahead = ms }

// Learn records that e was chosen for key. That ends all earlier tenures of key, so ties to them
// are marked as gone. An entry that is only accepted must not be passed.
func (t *Tracker) Learn(key paxos.Key, e *paxos.Entry) {
	for _, d := range slices.Clone(t.byKey.Items[key]) {
		if e.Supersedes(d.Rev) {
			t.MarkGone(d)
		}
	}
}

// MarkGone marks a watched tie as gone and requests the erasure of its entries. The mark stays for
// as long as the tie is watched.
func (t *Tracker) MarkGone(d paxos.Tie) {
	if w := t.watched.get(d); w != nil && !w.gone {
		t.watched.markGone(w)
		t.requestErasure(d, w)
	}
}

// NodeUp records that a node is connected, with its creation.
func (t *Tracker) NodeUp(name string, creation uint32) {
	t.nodes[name] = creation
	t.NodeHeard(name)
	if t.everConnected != nil {
		t.everConnected[name] = struct{}{}
	}
}

// NodeDown records that the connection to a node is lost. Ties to the node and its processes become
// suspect, not gone.
func (t *Tracker) NodeDown(name string) { delete(t.nodes, name) }

// Len returns the number of watched ties.
func (t *Tracker) Len() int { return t.watched.n }

// All yields the watched ties, in no particular order.
func (t *Tracker) All() iter.Seq[paxos.Tie] {
	return func(yield func(paxos.Tie) bool) {
		for d := range t.watched.all() {
			if !yield(d) {
				return
			}
		}
	}
}

// Monitored returns the sorted ties to processes that must be monitored, so that a restarted
// monitor can set them up again.
func (t *Tracker) Monitored() []paxos.Tie {
	ds := make([]paxos.Tie, 0, t.watched.n)
	for d, w := range t.watched.all() {
		if w.monitored {
			ds = append(ds, d)
		}
	}
	slices.SortFunc(ds, paxos.Tie.Compare)
	return ds
}

// Creation returns the creation of a connected node, or 0 if it is not connected.
func (t *Tracker) Creation(name string) uint32 { return t.nodes[name] }

// BeginStartupGrace starts the startup grace period: until EndStartupGrace, the tracker does not
// suspect a node that has never been connected.
func (t *Tracker) BeginStartupGrace() {
	if t.everConnected == nil {
		t.everConnected = map[string]struct{}{t.self: {}}
	}
}

// EndStartupGrace ends the startup grace period: every disconnected node is suspected from now on.
func (t *Tracker) EndStartupGrace() { t.everConnected = nil }

// SetVoters sets the names of the connected members that vote. It retains the slice.
func (t *Tracker) SetVoters(voters []string) { t.voters = voters }
