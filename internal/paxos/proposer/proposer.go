package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Proposer drives the operations of one node to their end. Operations on different keys do not
// wait for each other. Of those on one key only one at a time runs rounds, because a node
// that competes with itself only loses time.
//
// Answers are matched to their questions in one place, route, by cluster, epoch and round
// number.
type Proposer struct {
	// id is this start of the node. It is in every ballot, and every answer is
	// addressed to it.
	id paxos.NodeID
	// counter gives ballots and questions numbers that were never used before.
	counter *paxos.Counter
	// now is the time of the current step, in milliseconds since 1970 UTC.
	now int64
	// ahead is how far this node's clock is ahead of those of a quorum, in milliseconds.
	ahead int64
	// monotonic is the time on a clock that never jumps: see clock.
	monotonic int64
	rtt       rttEstimator
	cfg       *paxos.Config
	// members are the members in cfg; home is this node among them, zero if it has no
	// seat, and others are the rest.
	members, others []paxos.NodeID
	localMember     paxos.NodeID
	// up lists the connected members, for the choice of who erases; reached are all that this node
	// reaches.
	up      []paxos.NodeID
	reached []paxos.NodeID
	ops     containers.Map[paxos.OpID, *op]
	round   containers.Map[uint64, *op]
	// queues are the operations that want to run rounds, by their keys.
	queues containers.Map[paxos.Key, []*op]
	// firstChecks are questions whose first look at who is silent is to come, and gets are those that may not have asked
	// all members.
	firstChecks, gets containers.Queue[pendingRequest]
	// ended are the operations that ended in this input, which may still be in use; spare
	// are those of earlier ones, to be used again.
	ended []*op
	spare containers.FreeList[op]
	// queued is how many of the callers' operations stand in them and are not the
	// first.
	queued      int
	turns       map[paxos.Key]*turns
	background  backgroundOps
	collects    collectQueue
	settlements settlements
	delays      paxos.Delays
	// suspicion is Timing.Suspicion.
	suspicion  int64
	mayPutFast func(*paxos.Request) bool
	// local may be nil.
	local LocalAcceptor
}

// NewProposer makes a proposer for a life of a node. All parts of the node share one
// counter.
func NewProposer(id paxos.NodeID, counter *paxos.Counter) *Proposer {
	return &Proposer{id: id, counter: counter, cfg: &paxos.Config{}, suspicion: paxos.MaxSuspicion,
		turns:      make(map[paxos.Key]*turns),
		background: backgroundOps{next: backgroundOp}}
}

// Active is the number of callers' operations, except those that wait behind another one
// on their key.
func (p *Proposer) Active() int {
	b := &p.background
	return len(p.ops.Items) - b.erasing.running - b.collecting.running - b.reading.running - p.settlements.running - p.queued
}

// Start begins an operation. Its id must be below 1<<63 and not in use.
func (p *Proposer) Start(id paxos.OpID, r paxos.Request, out *paxos.Output) {
	o := p.spare.Take()
	o.id, o.req, o.direct = id, r, r.NeedsDirectQuorum()
	if r.Sent == nil {
		o.req.Sent = o.sentBuf[:0]
	}
	p.counter.Observe(paxos.Ballot{Counter: max(r.Window.From, r.Earlier.To)})
	p.ops.Set(id, o)
	p.begin(o, out)
}

// begin sends the first question: a query if a read may be enough, a round for what changes something.
func (p *Proposer) begin(o *op, out *paxos.Output) {
	switch {
	case p.cfg.Epoch == 0:
		o.phase = waiting
	case o.req.Changes():
		p.enqueue(o, out)
	default:
		p.query(o, out)
	}
}

// IsCoordinator says whether this node is the key's primary. Members have other identities than
// lives, but the same names.
func (p *Proposer) IsCoordinator(key paxos.Key) bool {
	return paxos.Coordinator(key, p.up).Name == p.id.Name
}

// Cancel ends an operation without a result, and reports whether it has sent a change, which may
// still take effect. In that case the proposer settles the key in the background.
func (p *Proposer) Cancel(id paxos.OpID, out *paxos.Output) (sent bool) {
	sent = p.Sent(id)
	if o := p.ops.Items[id]; o != nil {
		p.end(o, out)
		if p.dequeue(o) {
			p.startFirst(o.req.Key, out)
		}
		if sent {
			p.settle(o.req.Key, o.unsettled(), out)
		}
	}
	return sent
}

// Sent reports whether an operation has sent a change: the entry of a put, or the tombstone of a
// release.
func (p *Proposer) Sent(id paxos.OpID) bool {
	o := p.ops.Items[id]
	return o != nil && o.sent()
}

// Adopt begins a new epoch. Every running round starts again with a new ballot, because
// votes of two epochs must not be added. A put that sent an entry of its own to another
// cluster ends: this cluster does not know what was chosen and erased there.
func (p *Proposer) Adopt(cfg *paxos.Config, out *paxos.Output) {
	if cfg.Cluster == p.cfg.Cluster && cfg.Epoch <= p.cfg.Epoch {
		return
	}
	if cfg.Cluster != p.cfg.Cluster {
		p.leaveCluster(out)
	}
	p.follow(cfg)
	for _, o := range p.sorted() {
		switch {
		case o.phase == ended:
			continue // it was behind one that has just ended, and has ended too
		case o.phase == waiting && o.round != 0:
			continue // a pause or a turn goes on, and the round after it is new
		}
		p.cancelRequest(o)
		switch {
		case o.ownsKey:
			p.prepare(o, out)
		case !slices.Contains(p.queues.Items[o.req.Key], o):
			p.begin(o, out)
		case p.first(o.req.Key) == o:
			p.startFirst(o.req.Key, out) // the put before it ended with its cluster
		}
	}
}

// leaveCluster ends the puts that may have taken effect in the cluster that this node leaves. The
// operations behind them begin in the next one.
func (p *Proposer) leaveCluster(out *paxos.Output) {
	p.dropSettlements(out)
	for _, o := range p.sorted() {
		if len(o.req.Sent) > 0 {
			out.Results = append(out.Results, paxos.Result{Op: o.id, Kind: paxos.Indeterminate})
			p.end(o, out)
			p.dequeue(o)
		}
	}
}

// follow changes to a configuration.
func (p *Proposer) follow(cfg *paxos.Config) {
	p.cfg, p.members, p.others, p.localMember = cfg, cfg.Members(), nil, paxos.NodeID{}
	for _, n := range p.members {
		if n.Name == p.id.Name {
			p.localMember = n
		} else {
			p.others = append(p.others, n)
		}
	}
	if p.rtt.choice = 1 + slices.Index(p.members, p.localMember); p.localMember.IsZero() {
		p.rtt.choice = 1 + int(p.id.Incarnation%1024)
	}
	p.collects.reset()
	p.rtt.follow(p.others, cfg.Quorum()-len(p.members)+len(p.others))
	p.rtt.connect(p.reached)
}

// SetUp sets the connected members, including this node if it is one.
func (p *Proposer) SetUp(up []paxos.NodeID) {
	p.up = up
	p.Reach(up)
}

// Reach sets the members that this node reaches: the connected ones, and those to which it has relays.
func (p *Proposer) Reach(ns []paxos.NodeID) {
	p.reached = ns
	p.rtt.connect(ns)
}

// finish ends an operation with a result, but only once: serve may reach an operation
// that was already served through another one.
func (p *Proposer) finish(o *op, r paxos.Result, out *paxos.Output) {
	if o.phase == ended {
		return
	}
	r.Op = o.id
	if o.id >= backgroundOp {
		p.onTieRead(&o.req, r.Kind)
		defer p.endBackground(o, out)
	} else {
		out.Results = append(out.Results, r)
	}
	if r.Kind == paxos.Indeterminate || r.Sent {
		defer p.settle(o.req.Key, o.unsettled(), out)
	}
	if r.Kind == paxos.Found && !r.Past && !o.voted {
		out.Learned = append(out.Learned, paxos.Learned{Cluster: p.cfg.Cluster, Key: o.req.Key, Entry: r.Entry, Found: !r.Mine})
	}
	p.end(o, out)
	if !p.dequeue(o) {
		return
	}
	if r.Kind == paxos.Found && len(r.Entry.Ties) == 0 {
		p.serve(o.req.Key, r.Entry, out) // first, because these need no round
	}
	p.startFirst(o.req.Key, out)
}

// serve answers the callers' operations in line with an entry that never changes, because it has
// no ties. No other entry has a vote at a higher ballot than the one that chose it, so no
// put of these can still take effect.
func (p *Proposer) serve(key paxos.Key, e *paxos.Entry, out *paxos.Output) {
	var rest []*op
	for _, o := range p.queues.Items[key] {
		if o.req.Kind != paxos.Put && o.req.Kind != paxos.Get || o.id >= backgroundOp {
			rest = append(rest, o)
			continue
		}
		r := decide(&o.req, paxos.Ballot{}, view{cur: paxos.Vote{Ballot: o.ballot, Entry: e}, known: true}).result
		r.Op = o.id
		out.Results = append(out.Results, r)
		if !o.ownsKey {
			p.countQueued(o, -1)
		}
		p.end(o, out)
	}
	if p.queues.Delete(key); len(rest) > 0 {
		p.queues.Set(key, rest)
	}
}

// end removes an operation from every table but the line of its key.
func (p *Proposer) end(o *op, out *paxos.Output) {
	p.ops.Delete(o.id)
	p.cancelRequest(o)
	if o.parked {
		p.unpark(o)
	}
	if o.turn {
		p.releaseTurn(o, out)
	}
	o.phase = ended
	p.ended = append(p.ended, o)
}

// reuse is called between inputs: only then nothing refers any more to the operations that have
// ended.
func (p *Proposer) reuse() {
	for _, o := range p.ended {
		o.clear()
		p.spare.Keep(o)
	}
	clear(p.ended)
	if p.ended = p.ended[:0]; cap(p.ended) > 2*containers.MinCapacity {
		p.ended = nil
	}
}

// LocalAcceptor is that of the proposer's node. Where it can answer at once, the
// proposer calls it, which costs less than the two messages that a call stands for. Where the
// answer has to wait for a disk, or both are not in one epoch, the methods return false, and the
// proposer sends a message.
type LocalAcceptor interface {
	// Promise, Vote and Read stand for a Prepare, an Accept and a Query.
	Promise(key paxos.Key, b paxos.Ballot, out *paxos.Output) (paxos.Promise, bool)
	Vote(m paxos.Accept, out *paxos.Output) bool
	Read(q paxos.Query) (paxos.Answer, bool)
	// Gone says that a tie to a key has ended for good.
	Gone(paxos.Tie)
}

// Join makes the proposer a part of a node.
func (p *Proposer) Join(local LocalAcceptor, t paxos.Timing) {
	p.local, p.delays, p.suspicion, p.rtt.minSlack = local, t.Delays, t.Suspicion, t.Delays.RelayAfter
}

// SetTime begins an input. now is in milliseconds since 1970 UTC, and steady is the time on a clock that never jumps.
func (p *Proposer) SetTime(now, monotonic int64) {
	p.now, p.monotonic = now, monotonic
	p.reuse()
}

// SetAhead tells how far this node's clock is ahead of those of a quorum, in milliseconds.
func (p *Proposer) SetAhead(ms int64) { p.ahead = ms }

// ID is the identity of this start of the node.
func (p *Proposer) ID() paxos.NodeID { return p.id }

// Config is the configuration that the proposer follows.
func (p *Proposer) Config() *paxos.Config { return p.cfg }

// RecordArrival notes that a message of another node came, to measure how long members take to answer. own says that it came
// over the own connection to that node, and not through a relay.
func (p *Proposer) RecordArrival(env *paxos.Envelope, direct bool) {
	p.rtt.onArrival(p.monotonic, env.From, roundOf(env.Body), direct)
}

// RoundTrip is how many microseconds a member takes to answer; 0 if that was not measured.
func (p *Proposer) RoundTrip(member string) int64 { return p.rtt.of(member) }

// Erasing is how many erasures run.
func (p *Proposer) Erasing() int { return p.background.erasing.running }

// IsUp says whether the member with a name is connected.
func (p *Proposer) IsUp(name string) bool {
	return slices.ContainsFunc(p.up, func(m paxos.NodeID) bool { return m.Name == name })
}
