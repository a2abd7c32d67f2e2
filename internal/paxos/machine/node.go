package machine

import (
	"cmp"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
	"github.com/paxoskv/paxoskv/internal/paxos/proposer"
)

// Node is one node of the protocol as one state machine: its member, its acceptor and its
// proposer. Messages, requests, the time, and observations of other nodes and of processes
// go in. Messages for other nodes, results, writes and ties to watch come out. Messages
// between the parts, retries and timers stay inside.
//
// now is the time of day in milliseconds since 1970 UTC, which may jump. The same inputs in
// the same order give the same outputs.
type Node struct {
	*Replica
	proposer *proposer.Proposer
	counter  paxos.Counter
	timing   paxos.Timing
	random   uint64
	// persistent says that the replica's outputs wait until its writes are durable.
	persistent bool
	commits    Commits
	stall      stall
	// reserving is what will be reserved once the present write is durable.
	reserving uint64
	clock     clock
	// clocks are those of the members, as of the last Tick.
	clocks Clocks
	// Trace, if set, gets the output of each part when it is carried out. It is for
	// checks and for debugging.
	Trace func(*paxos.Output)
	// lastMemberTick is when the member last got the time.
	lastMemberTick int64
	idle           bool
	// timers holds the armed timers.
	timers containers.Heap[armedTimer, *armedTimer]

	// scratch is the output of a part that may have to wait until its writes are durable.
	scratch paxos.Output
	// local and learned are what the parts put out for this node itself: messages that
	// wait for their turn, and how many of out.Learned have been handled.
	local   containers.Queue[paxos.Envelope]
	eraser  eraser
	learned int
	adopted bool
	// observer may be nil. missed is how many of out.Missed it has heard of.
	observer Observer
	missed   int
	// hasQuorum says that enough members that may vote are connected, and that this node is one
	// of them.
	hasQuorum bool
	// voters are the names of the connected members that vote.
	voters []string
}

// NewNode starts a fresh node. size is the wanted size of the cluster; seed must be
// random.
func NewNode(self paxos.NodeID, creation uint32, size int, seed uint64, t paxos.Timing) *Node {
	t.Delays, t.Suspicion = cmp.Or(t.Delays, paxos.DefaultTiming.Delays), cmp.Or(t.Suspicion, paxos.MaxSuspicion)
	t.Stall = cmp.Or(t.Stall, paxos.DefaultTiming.Stall)
	n := &Node{Replica: NewReplica(self, creation, size, seed, t), timing: t, random: seed,
		lastMemberTick: -t.HelloInterval} // so the member gets the first Tick
	n.startProposer(self)
	n.Acceptor.ShareCounter(&n.counter)
	n.Acceptor.SetSuspicion(t.Suspicion)
	n.Acceptor.BeginStartupGrace()
	return n
}

// EnablePersistence makes all messages of the replica wait until the writes that they depend on are
// durable: see Writes.
func (n *Node) EnablePersistence() { n.persistent = true }

// Continue begins another life of the identity whose writes were loaded: see Replica.
func (n *Node) Continue(now int64, id paxos.NodeID, out *paxos.Output) {
	n.begin(now, out)
	n.runReplica(out, func(w *paxos.Output) { n.Replica.Continue(id.Incarnation, w) })
	n.startProposer(id)
	n.adopted = true
	n.drain(out)
}

// startProposer gives the node a proposer for a life.
func (n *Node) startProposer(id paxos.NodeID) {
	n.proposer = proposer.NewProposer(id, &n.counter)
	n.proposer.Join(localAcceptor{n}, n.timing)
	n.proposer.SetTime(n.clock.now, n.clock.monotonic)
	// Without a quorum an ordinary round ends before anything is proposed, so the caller
	// gets a definite answer.
	n.proposer.PutFast(func(r *paxos.Request) bool {
		if n.stall.active { // a fast put waits for the local acceptor
			return false
		}
		return n.hasQuorum && (!n.Acceptor.HasLiveEntry(n.clock.now, r.Key) || r.Kind == paxos.Release && n.Acceptor.Holds(r.Key, r.Rev) != nil)
	})
}

// ProposerID is the identity of this start of the node, which its proposer uses.
func (n *Node) ProposerID() paxos.NodeID { return n.proposer.ID() }

// RoundTrip is how many microseconds a member takes to answer this node; 0 if that was not
// measured.
func (n *Node) RoundTrip(member string) int64 { return n.proposer.RoundTrip(member) }

// Active is the number of callers' operations, except those that wait behind another one
// on their key.
func (n *Node) Active() int { return n.proposer.Active() }

// Erasing is the number of running erasures.
func (n *Node) Erasing() int { return n.proposer.Erasing() }

// Start begins an operation. Its id must be below 1<<63 and not in use.
func (n *Node) Start(now int64, id paxos.OpID, r paxos.Request, out *paxos.Output) {
	n.begin(now, out)
	if e := n.Acceptor.Final(r.Key); e != nil && len(r.Sent) == 0 && (r.Kind == paxos.Put || r.Kind == paxos.Get) {
		out.Results = append(out.Results, paxos.Result{Op: id, Kind: paxos.Found, Entry: e})
		return
	}
	n.runVolatile(out, func(w *paxos.Output) { n.proposer.Start(id, r, w) })
	n.drain(out)
}

// Cancel ends an operation without a result, and returns whether it may still take
// effect.
func (n *Node) Cancel(now int64, id paxos.OpID, out *paxos.Output) (sent bool) {
	n.stepVolatile(now, out, func(w *paxos.Output) { sent = n.proposer.Cancel(id, w) })
	return sent
}

// Sent says whether an operation may take effect even if nobody gets its result.
func (n *Node) Sent(id paxos.OpID) bool { return n.proposer.Sent(id) }

// Step handles a message of another node.
func (n *Node) Step(now int64, env paxos.Envelope, out *paxos.Output) {
	n.begin(now, out)
	n.proposer.RecordArrival(&env, !n.Member.Relays().Has(env.From.Name))
	n.handle(&env, out)
	n.drain(out)
}

// PeerUp records that a node is connected. creation is that of the node from the
// handshake, or 0 if the handshake does not have it.
func (n *Node) PeerUp(now int64, name string, creation uint32, out *paxos.Output) {
	n.stepMembership(now, out, func(w *paxos.Output) {
		n.Member.PeerUp(name, w)
		if creation != 0 {
			n.Linked(name, creation)
		}
	})
}

// SetUnconnected records what the network knows about the nodes that are not connected: see Member.
func (n *Node) SetUnconnected(now int64, a membership.Unconnected, out *paxos.Output) {
	n.stepMembership(now, out, func(w *paxos.Output) { n.Member.SetUnconnected(a, w) })
}

// PeerDown records that the connection to a node is lost.
func (n *Node) PeerDown(now int64, name string, out *paxos.Output) {
	n.eraser.reassign = n.eraser.deferred.Len()
	n.stepMembership(now, out, func(w *paxos.Output) { n.Replica.PeerDown(now, name, w) })
	n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnPeerDown(name, w) }, out)
	n.runVolatile(out, func(w *paxos.Output) { n.proposer.QueryRest(true, w) })
	n.drain(out)
	n.runBackground(out)
}

// Gone records that ties ended for good.
func (n *Node) Gone(now int64, gs []paxos.Tie, out *paxos.Output) {
	n.begin(now, out)
	for _, g := range gs {
		n.Acceptor.MarkGone(g)
	}
	n.drain(out)
}

// Observe has a tie observed at once that was left to another member.
func (n *Node) Observe(now int64, g paxos.Tie, out *paxos.Output) {
	n.stepVolatile(now, out, func(w *paxos.Output) { n.Acceptor.StartMonitor(g, w) })
}

// Sweep repairs what was lost: it looks for entries that are down among some of the ties,
// and returns whether others are left.
func (n *Node) Sweep(now int64, out *paxos.Output) (more bool) {
	n.stepVolatile(now, out, func(w *paxos.Output) { more = n.Acceptor.Sweep(now, w) })
	return more
}

// CollectHeld collects tombstones that this node still holds, up to most at a time. While
// many are under way, it leaves those of other primaries to them.
func (n *Node) CollectHeld(now int64, limit int, out *paxos.Output) {
	n.Acceptor.NextSweep()
	n.stepVolatile(now, out, func(w *paxos.Output) { n.proposer.CollectHeld(limit, n.Acceptor.Tombstones, w) })
}

// Resize asks for a size: see Member.
func (n *Node) Resize(now int64, size int, out *paxos.Output) (number uint64) {
	n.stepMembership(now, out, func(w *paxos.Output) { number = n.Member.Resize(size, w) })
	return number
}

// Writes returns what has to be made durable now, all or none of it. It returns nil if
// there is nothing, or if a write is in progress. Call Written once it is durable.
func (n *Node) Writes() []paxos.Write {
	ws := n.commits.Begin()
	if ws != nil {
		n.reserving = n.Member.Reserved()
	}
	return ws
}

// Backlog is about how many bytes wait to be written, including the outputs that depend
// on them.
func (n *Node) Backlog() int { return n.commits.weight }

// Written records that the result of Writes is durable.
func (n *Node) Written(now int64, out *paxos.Output) {
	n.begin(now, out)
	n.stall = stall{since: n.clock.monotonic}
	n.Acceptor.SetReserved(n.reserving)
	n.runVolatile(out, n.Member.Committed)
	for _, held := range n.commits.End() {
		n.release(&held, out)
	}
	n.drain(out)
}

// begin begins an input.
func (n *Node) begin(now int64, out *paxos.Output) {
	n.clock.tick(now)
	n.eraser.examined = 0
	n.learned, n.missed = len(out.Learned), len(out.Missed)
	n.proposer.SetTime(now, n.clock.monotonic)
}

// refreshVoters tells the other parts which members are connected and vote. Call it when that may have
// changed.
func (n *Node) refreshVoters() {
	n.voters = n.Member.Voters(n.voters[:0])
	n.Acceptor.SetVoters(n.voters)
	up := n.Member.Up()
	n.proposer.SetUp(up)
	if len(up) < len(n.Member.Config().Seats) {
		n.proposer.Reach(n.Member.Reached())
	}
	n.hasQuorum = n.Member.Voting() && n.Member.Serves()
}

// stepMembership runs a step of the replica, and everything that follows from it.
func (n *Node) stepMembership(now int64, out *paxos.Output, f func(*paxos.Output)) {
	n.begin(now, out)
	n.runReplica(out, f)
	n.idle = false
	n.refreshVoters() // before erasures: a primary that is gone does none
	n.drain(out)
}

// stepVolatile runs a step after which nothing has to be written, and everything that follows from it.
func (n *Node) stepVolatile(now int64, out *paxos.Output, f func(*paxos.Output)) {
	n.begin(now, out)
	n.runVolatile(out, f)
	n.drain(out)
}

// runReplica runs a step of the replica. Its messages leave only once its writes are
// durable, even those to this node's own proposer: a vote that counts must be on disk.
func (n *Node) runReplica(out *paxos.Output, f func(*paxos.Output)) { n.runReplicaForKey("", out, f) }

// runReplicaForKey is replica for a step that is only about one key. It does not wait for writes about others.
func (n *Node) runReplicaForKey(key paxos.Key, out *paxos.Output, f func(*paxos.Output)) {
	if !n.persistent {
		n.runVolatile(out, f)
		return
	}
	w := &n.scratch
	w.Reset()
	f(w)
	if len(w.Writes) > 0 {
		n.Member.Reserve(n.clock.now, n.counter.Highest(), w)
	}
	out.Watches = append(out.Watches, w.Watches...)
	out.Away = append(out.Away, w.Away...)
	out.Writes = append(out.Writes, w.Writes...)
	slot := paxos.Slots
	if key != "" {
		slot = paxos.SlotOf(key)
	}
	if n.hold(slot, w) {
		n.release(w, out)
	}
}

// runVolatile runs a step of the proposer. Its messages do not depend on writes.
func (n *Node) runVolatile(out *paxos.Output, f func(*paxos.Output)) {
	sent, adopted := len(out.Messages), out.Adopted
	out.Adopted = nil
	if n.Trace == nil {
		f(out)
	} else {
		before := *out
		f(out)
		n.Trace(out.Since(&before))
	}
	n.extractLocal(sent, out)
	if out.Adopted == nil {
		out.Adopted = adopted
	} else {
		n.adopted = true
	}
}

// release puts out what was held back.
func (n *Node) release(w, out *paxos.Output) {
	n.runVolatile(out, func(out *paxos.Output) {
		out.Messages = append(out.Messages, w.Messages...)
		out.Timers = append(out.Timers, w.Timers...)
		out.Learned = append(out.Learned, w.Learned...)
		out.Missed = append(out.Missed, w.Missed...)
		out.Results = append(out.Results, w.Results...)
		out.Notes = append(out.Notes, w.Notes...)
		out.Resized = append(out.Resized, w.Resized...)
		out.Adopted = w.Adopted
	})
}

// extractLocal removes from the output of a part what is for this node, and keeps it for settle. kept is
// how many messages were there before.
func (n *Node) extractLocal(kept int, out *paxos.Output) {
	for i := kept; i < len(out.Messages); i++ {
		e := &out.Messages[i]
		if e.To.Name == n.self.Name {
			if !ForCaller(e.Body) {
				n.local.Push(*e)
				continue
			}
		}
		if kept < i {
			out.Messages[kept] = *e
		}
		kept++
	}
	out.Messages = out.Messages[:kept]
	for _, t := range out.Timers {
		n.random++
		n.timers.Push(armedTimer{at: n.clock.monotonic + n.proposer.TimerDelay(&t, paxos.Mix(n.random)), timer: t})
	}
	out.Timers = out.Timers[:0]
}

// drain continues until nothing is left to do on this node. A new configuration comes
// first, because messages that belong to it wait for it.
func (n *Node) drain(out *paxos.Output) {
	for {
		switch {
		case n.adopted:
			n.adopted = false
			n.Acceptor.DropPolls()
			n.refreshVoters()
			n.runVolatile(out, func(w *paxos.Output) { n.proposer.Adopt(n.Member.Config(), w) })
			n.notifyObserver(Observer.OnAdopted, out)
		case !n.local.Empty():
			env := n.local.Pop()
			n.handle(&env, out)
		case n.learned < len(out.Learned):
			n.learned++
			n.learn(out.Learned[n.learned-1], out)
		case n.missed < len(out.Missed):
			m := out.Missed[n.missed]
			n.missed++
			n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnMissed(m, w) }, out)
		default:
			if !n.readNext(out) && !n.eraseNext(out) {
				return
			}
		}
	}
}

// handle gives a message to the part that it is for.
func (n *Node) handle(env *paxos.Envelope, out *paxos.Output) {
	if n.routeToObserver(env, out) {
		return
	}
	if m, ok := env.Body.(paxos.Promise); ok && !m.Collected.IsZero() && env.Epoch == n.Member.Config().Epoch && n.Member.Voting() {
		n.runReplica(out, func(w *paxos.Output) { n.Acceptor.AdoptCollected(m, w) })
	}
	if _, ok := paxos.ForProposer(env.Body); ok {
		n.runVolatile(out, func(w *paxos.Output) { n.proposer.Step(*env, w) })
		return
	}
	if m, ok := env.Body.(paxos.Progress); ok { // one for each commit of each member: it must not wait for writes
		n.Member.OnProgress(env, m)
		return
	}
	step := func(w *paxos.Output) { n.Replica.Step(n.clock.now, *env, w) }
	key, forAcceptor := paxos.KeyOf(env.Body)
	if forAcceptor && n.stall.active && !n.admitsStalled(env, out) {
		return
	}
	switch env.Body.(type) {
	case paxos.Prepare, paxos.Accept, paxos.Query, paxos.Inspect, paxos.Collect, paxos.Chosen: // about a key, not about the members
		n.runReplicaForKey(key, out, step)
		n.notifyCandidates(key, out)
		return
	case paxos.InventoryRequest: // about keys
		n.runReplica(out, step)
		return
	case paxos.Hello:
		n.idle = false
	}
	n.runReplica(out, step)
	n.refreshVoters()
}

// learn tells the parts about an entry that was chosen.
func (n *Node) learn(l paxos.Learned, out *paxos.Output) {
	if !l.Collected && n.Acceptor.RecordChosen(l.Key) {
		n.runReplica(out, func(w *paxos.Output) { n.Acceptor.Notify(n.Member.Config(), l.Key, w) })
	}
	switch {
	case l.Entry.Live():
		n.eraser.lastPut = n.clock.monotonic
	case !l.Collected && l.Entry.Rev.Proposer != n.ProposerID():
		n.eraser.lastRemoteErasure = n.clock.monotonic
	}
	n.Acceptor.Learn(l.Key, l.Entry)
	n.runVolatile(out, func(w *paxos.Output) { n.proposer.Learn(l, w) })
	n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnLearned(l, w) }, out)
}
