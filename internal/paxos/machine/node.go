package machine

import (
	"cmp"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
	"github.com/paxoskv/paxoskv/internal/paxos/proposer"
)

// Node is the protocol state machine of one node: its membership, acceptor and proposer. Its inputs
// are messages, requests, the time, and the status of peers and processes. Its outputs are messages
// to other nodes, results, writes and monitor changes. Messages between the components, retries and
// timers are handled internally.
//
// The parameter now is the wall clock in milliseconds since 1970 UTC, which may jump. The same
// inputs in the same order produce the same outputs. A Node is not safe for concurrent use.
type Node struct {
	*Replica
	proposer *proposer.Proposer
	counter  paxos.Counter
	timing   paxos.Timing
	random   uint64
	// persistent reports whether the replica's outputs wait until its writes are durable.
	persistent bool
	commits    Commits
	stall      stall
	parking    parking
	fetches    valueFetches
	repairs    repairs
	// writing is the end of the batch that is being written.
	writing cut
	stored  storedBytes
	clock   clock
	// clocks are the clock offsets of the members, as of the last Tick.
	clocks Clocks
	// Trace, if set, receives the output of each component when it is released. It is for checkers
	// and debugging.
	Trace func(*paxos.Output)
	// lastMemberTick is the monotonic time of the last Member.Tick, and idle is the result of
	// Member.Idle since then.
	lastMemberTick int64
	idle           bool
	// timers are the proposer's armed timers, earliest first.
	timers containers.Heap[armedTimer, *armedTimer]

	// scratch receives the output of a replica step, which may have to wait until its writes are
	// durable.
	scratch paxos.Output
	// local queues the messages that the components have sent to this node.
	local     containers.Queue[paxos.Envelope]
	eraser    eraser
	retention retention
	// learned is the number of items of out.Learned that have been handled.
	learned int
	// adopted is set while the other components have not been given the member's new configuration.
	adopted bool
	// observer may be nil. missed is the number of items of out.Missed that were passed to it.
	observer Observer
	missed   int
	// hasQuorum reports whether this node is a voting member and reaches a quorum, directly or
	// through relays.
	hasQuorum bool
	// voters are the names of the connected voting members.
	voters []string
}

// NewNode returns an uninitialized node. size is the size of a cluster that it bootstraps. seed
// must be random.
func NewNode(self paxos.NodeID, creation uint32, size int, seed uint64, t paxos.Timing) *Node {
	t.Delays, t.Suspicion = cmp.Or(t.Delays, paxos.DefaultTiming.Delays), cmp.Or(t.Suspicion, paxos.MaxSuspicion)
	t.Stall = cmp.Or(t.Stall, paxos.DefaultTiming.Stall)
	t.InlineBytes = cmp.Or(t.InlineBytes, paxos.DefaultTiming.InlineBytes)
	t.BatchWrites = cmp.Or(t.BatchWrites, paxos.DefaultTiming.BatchWrites)
	n := &Node{Replica: NewReplica(self, creation, size, seed, t), timing: t, random: seed,
		lastMemberTick: -t.HelloInterval} // so that the first Tick runs Member.Tick
	n.startProposer(self)
	n.Acceptor.ShareCounter(&n.counter)
	n.Acceptor.Ties.SetWindow(t.Suspicion)
	n.Acceptor.SetOpenRecords(cmp.Or(t.OpenRecords, paxos.DefaultTiming.OpenRecords))
	n.Acceptor.SetInlineBytes(t.InlineBytes)
	n.Acceptor.Ties.BeginStartupGrace()
	return n
}

// EnablePersistence makes all messages of the replica wait until the writes that they depend on are
// durable, and lets the acceptor evict values. See Writes and ValuesRead.
func (n *Node) EnablePersistence() {
	n.persistent = true
	n.Member.EnablePersistence()
	n.Acceptor.KeepValuesOnDisk(cmp.Or(n.timing.CacheBytes, paxos.DefaultTiming.CacheBytes))
}

// DisableBootstrap restricts the node to joining an existing cluster. Call it before any input.
func (n *Node) DisableBootstrap() { n.Member.DisableBootstrap() }

// Continue starts the incarnation id of the member whose state was loaded. See Replica.Continue.
func (n *Node) Continue(now int64, id paxos.NodeID, out *paxos.Output) {
	n.begin(now, out)
	n.runReplica(out, func(w *paxos.Output) { n.Replica.Continue(id.Incarnation, w) })
	n.startProposer(id)
	n.adopted = true
	n.drain(out)
}

// startProposer creates the proposer for an incarnation.
func (n *Node) startProposer(id paxos.NodeID) {
	n.proposer = proposer.NewProposer(id, &n.counter, localNode{localAcceptor{n}}, n.timing)
	n.proposer.SetTime(n.clock.now, n.clock.monotonic)
}

// ProposerID returns the identity of this incarnation, which the proposer uses in ballots and
// messages.
func (n *Node) ProposerID() paxos.NodeID { return n.proposer.ID() }

// RoundTrip returns the estimated round-trip time to a member in microseconds, or 0 if it has not
// been measured.
func (n *Node) RoundTrip(member string) int64 { return n.proposer.RoundTrip(member) }

// BaseRoundTrip returns the round-trip time to the nearest quorum in microseconds, or 0 if it is
// unknown. Unlike RoundTrip, it does not grow with this node's own load.
func (n *Node) BaseRoundTrip() int64 { return n.proposer.BaseRoundTrip() }

// LatestRoundTrip is like BaseRoundTrip, but includes the current queuing delay.
func (n *Node) LatestRoundTrip() int64 { return n.proposer.LatestRoundTrip() }

// MaxIdleOps is the number of running operations up to which slower samples raise BaseRoundTrip.
const MaxIdleOps = proposer.MaxIdleOps

// Active returns the number of running client operations. Those queued behind another one on their
// key do not count.
func (n *Node) Active() int { return n.proposer.Active() + len(n.parking.starts.Items) }

// Erasing returns the number of running erasures.
func (n *Node) Erasing() int { return n.proposer.Erasing() }

// Step handles a message from another node.
func (n *Node) Step(now int64, env paxos.Envelope, out *paxos.Output) {
	n.begin(now, out)
	n.proposer.RecordArrival(&env, !n.Member.Relays().Has(env.From.Name))
	n.handle(&env, out)
	n.drain(out)
}

// PeerUp records a new connection. creation is the peer's creation from the handshake, or 0 if the
// handshake has none.
func (n *Node) PeerUp(now int64, name string, creation uint32, out *paxos.Output) {
	n.stepMembership(now, out, func(w *paxos.Output) {
		n.Member.PeerUp(name, w)
		if creation != 0 {
			n.Linked(name, creation)
		}
	})
}

// SetUnconnected records the status of the configured peers that are not connected. See
// membership.Unconnected.
func (n *Node) SetUnconnected(now int64, a membership.Unconnected, out *paxos.Output) {
	n.stepMembership(now, out, func(w *paxos.Output) { n.Member.SetUnconnected(a, w) })
}

// SetSeeds records the configured peers. See membership.Member.SetSeeds.
func (n *Node) SetSeeds(now int64, names []string, out *paxos.Output) {
	n.stepMembership(now, out, func(*paxos.Output) { n.Member.SetSeeds(names) })
}

// PeerDown records that the connection to a peer is lost.
func (n *Node) PeerDown(now int64, name string, out *paxos.Output) {
	n.dropParked(name)
	n.eraser.reassign = n.eraser.deferred.Len()
	n.stepMembership(now, out, func(w *paxos.Output) { n.Replica.PeerDown(now, name, w) })
	n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnPeerDown(name, w) }, out)
	n.runVolatile(out, func(w *paxos.Output) { n.proposer.FallBack(true, w) })
	n.checkFetches(out)
	n.drain(out)
	n.runBackground(out)
}

// Gone records that ties are permanently gone, for example because their processes have exited.
func (n *Node) Gone(now int64, gs []paxos.Tie, out *paxos.Output) {
	n.begin(now, out)
	for _, g := range gs {
		n.Acceptor.Ties.MarkGone(g)
	}
	n.drain(out)
}

// Observe starts to monitor a process locally, if its monitoring was delegated to another member.
func (n *Node) Observe(now int64, g paxos.Tie, out *paxos.Output) {
	n.stepVolatile(now, out, func(w *paxos.Output) { n.Acceptor.Ties.StartMonitor(g, w) })
}

// Sweep scans some of the ties for erasable entries that were overlooked, and reports whether ties
// remain to be scanned.
func (n *Node) Sweep(now int64, out *paxos.Output) (more bool) {
	n.stepVolatile(now, out, func(w *paxos.Output) { more = n.Acceptor.Ties.Sweep(now, n.Acceptor, w) })
	return more
}

// CollectHeld starts to collect tombstones that this node still stores, up to limit at a time.
// While many collections are in flight, it only adds keys of which it is the coordinator. It also
// settles the old provisional votes and the blocked keys. The following ticks drop the old promises
// that have no entry.
func (n *Node) CollectHeld(now int64, limit int, out *paxos.Output) {
	n.stepVolatile(now, out, n.proposer.ResumeSettling)
	if n.Member.HasLostState() {
		return
	}
	n.Acceptor.NextSweep()
	n.forgetReplaced(limit)
	if !n.Member.HasMerged() { // its records may be outdated, and it keeps its tombstones
		return
	}
	n.stepVolatile(now, out, func(w *paxos.Output) {
		n.proposer.CollectHeld(limit, n.collectable, w)
		n.proposer.SettleUncommitted(n.Acceptor.Uncommitted(limit), w)
	})
}

// Resize requests a cluster size. See membership.Member.Resize.
func (n *Node) Resize(now int64, size int, out *paxos.Output) (number uint64) {
	n.stepMembership(now, out, func(w *paxos.Output) { number = n.Member.Resize(size, w) })
	return number
}

// Writes returns the next batch of writes, which the caller must make durable atomically and then
// report with Written. It returns nil if nothing is pending or a batch is in progress.
func (n *Node) Writes() []paxos.Write {
	ws, end := n.commits.Begin(n.currentCut())
	if ws != nil {
		n.writing, n.stored.writing = end, end.storedBytes
	}
	return ws
}

// currentCut returns the state that is durable once all writes so far are.
func (n *Node) currentCut() cut {
	return cut{reserved: n.Member.Reserved(), applied: n.Acceptor.Applied(), storedBytes: n.Acceptor.Usage().Footprint}
}

// Backlog returns the approximate size in bytes of the pending writes and of the outputs that wait
// for them.
func (n *Node) Backlog() int { return n.commits.weight }

// Written records that the batch from Writes is durable, and releases the outputs that waited for
// it.
func (n *Node) Written(now int64, out *paxos.Output) {
	n.begin(now, out)
	n.stall = stall{since: n.clock.monotonic}
	n.Acceptor.SetReserved(n.writing.reserved)
	n.Acceptor.SetDurable(n.writing.applied)
	n.stored.durable = n.stored.writing
	n.runVolatile(out, n.Member.Committed)
	held := n.commits.End()
	for i := range held {
		n.release(&held[i], out)
	}
	n.drain(out)
}

// refreshVoters passes the connected voting members to the acceptor and the proposer. Call it
// whenever they may have changed.
func (n *Node) refreshVoters() {
	n.voters = n.Member.Voters(n.voters[:0])
	n.Acceptor.Ties.SetVoters(n.voters)
	n.Member.RefreshOutlook()
	up := n.Member.Up()
	n.proposer.SetUp(up)
	if len(up) < len(n.Member.Config().Seats) {
		n.proposer.Reach(n.Member.Reached())
	}
	n.hasQuorum = n.Member.Voting() && n.Member.Serves()
	n.proposer.AllowProvisional(n.Member.Config().Quorum() > 2 && n.Member.AllSupport(paxos.CapProvisional))
}
