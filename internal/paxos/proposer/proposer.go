package proposer

import (
	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Proposer runs the operations of one node to completion. Operations on different keys are
// independent. Operations on one key run their rounds one at a time, because a node that competes
// with itself only loses time.
//
// The method route matches every reply to its request by cluster, epoch and round number.
type Proposer struct {
	// id identifies this incarnation of the node. It is part of every ballot, and replies are
	// addressed to it.
	id paxos.NodeID
	// counter generates unique ballot counters and round numbers.
	counter *paxos.Counter
	// now is the time of the current step, in milliseconds since 1970 UTC.
	now int64
	// ahead is how far this node's clock is ahead of those of a quorum, in milliseconds.
	ahead int64
	// monotonic is the time of the current step on a clock that never jumps, in milliseconds.
	monotonic int64
	rtt       rttEstimator
	cfg       *paxos.Config
	// members lists the acceptors of cfg. localMember is this node's entry, or zero on a spare, and
	// others lists the rest.
	members, others []paxos.NodeID
	localMember     paxos.NodeID
	// up lists the directly connected members, among which the coordinator of an erasure is
	// selected. reached also includes those behind a relay.
	up      []paxos.NodeID
	reached []paxos.NodeID
	ops     containers.Map[paxos.OpID, *op]
	round   containers.Map[uint64, *op]
	// queues has, for each key, the operations that run rounds or wait to do so.
	queues containers.Map[paxos.Key, []*op]
	// firstChecks queues the requests whose first timeout has not expired. hopeful queues those
	// that wait briefly for the cheapest outcome: queries that went to a subset of the members, and
	// proposals that wait for a fast quorum.
	firstChecks, hopeful containers.Queue[requestRef]
	// ended lists the operations that finished in the current input and may still be referenced.
	// spare has those of earlier inputs, for reuse.
	ended []*op
	spare containers.FreeList[op]
	// queued is the number of callers' operations that are postponed, or wait behind another
	// operation on their key.
	queued      int
	permits     map[paxos.Key]*permits
	background  backgroundOps
	collects    collectQueue
	settlements settlements
	admission   admission
	values      valueBudgets
	// keptPermits has, for each key on which this node keeps a permit, the operation that requested
	// it.
	keptPermits containers.Map[paxos.Key, paxos.OpID]
	delays      paxos.Delays
	// suspicion is the suspicion window in milliseconds: see paxos.Timing.Suspicion.
	suspicion int64
	// inlineBytes is as in paxos.Timing.
	inlineBytes int
	// allowsProvisional is set by AllowProvisional.
	allowsProvisional bool
	local             LocalNode
}

// NewProposer returns the proposer for the incarnation id of the node local. All roles of a node
// share one counter.
func NewProposer(id paxos.NodeID, counter *paxos.Counter, local LocalNode, t paxos.Timing) *Proposer {
	return &Proposer{
		id:          id,
		counter:     counter,
		local:       local,
		cfg:         &paxos.Config{},
		rtt:         rttEstimator{minSlack: t.Delays.RelayAfter, minPatience: t.Delays.Rest},
		permits:     make(map[paxos.Key]*permits),
		background:  backgroundOps{next: backgroundOp},
		admission:   admission{outlook: local.Outlook()},
		values:      newValueBudgets(t.FoundBytes),
		delays:      t.Delays,
		suspicion:   t.Suspicion,
		inlineBytes: t.InlineBytes,
	}
}

// Active returns the number of callers' operations that are neither postponed nor queued behind
// another operation on their key.
func (p *Proposer) Active() int {
	b := &p.background
	return len(p.ops.Items) - b.erasing.running - b.collecting.running - b.reading.running - b.reaccepting.running - p.settlements.running - p.queued
}

// Start starts an operation. A caller's id must be below 1<<63 and not in use.
func (p *Proposer) Start(id paxos.OpID, r paxos.Request, out *paxos.Output) {
	o := p.spare.Take()
	o.id, o.req, o.direct = id, r, r.NeedsDirectQuorum()
	o.needsValue = r.Kind == paxos.Reaccept
	if r.Sent == nil {
		o.req.Sent = o.sentBuf[:0]
	}
	p.counter.Observe(paxos.Ballot{Counter: max(r.Window.From, r.Earlier.To)})
	p.ops.Set(id, o)
	p.noteLocalSize(o)
	p.begin(o, out)
}

// begin sends an operation's first request: a Prepare if it changes the key, and a Query otherwise.
func (p *Proposer) begin(o *op, out *paxos.Output) {
	switch {
	case o.req.Kind == paxos.EndPermit:
		p.endKeptPermit(o.req.Key, out)
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
	case o.req.Kind == paxos.SurveyKeys:
		p.survey(o, out)
	case p.cfg.Epoch == 0:
		o.phase = awaitingConfig
	case o.req.Kind == paxos.TakePermit:
		p.takePermit(o, out)
	case p.mustAwaitSettle(o):
		p.awaitSettle(o, out)
	case o.req.ExpectsWrite():
		p.enqueue(o, out)
	default:
		p.query(o, out)
	}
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

// Sent reports whether an operation has sent a change: the entry of a write, or the tombstone of a
// release.
func (p *Proposer) Sent(id paxos.OpID) bool {
	o := p.ops.Items[id]
	return o != nil && o.sent()
}

// finish ends an operation with a result and starts the next one on its key. It ignores an
// operation that has already ended, as one may have through serve.
func (p *Proposer) finish(o *op, r paxos.Result, out *paxos.Output) {
	if o.phase == ended {
		return
	}
	r = p.withholdUnsettled(o, r)
	r.Op = o.id
	if o.id >= backgroundOp {
		p.onTieRead(&o.req, r)
		defer p.endBackground(o, out)
	} else {
		out.Results = append(out.Results, r)
	}
	if r.Kind == paxos.Indeterminate || r.Sent {
		defer p.settle(o.req.Key, o.unsettled(), out)
	}
	if r.Kind == paxos.Found && !r.Replaced && !o.fast.votedLocally {
		out.Learned = append(out.Learned, paxos.Learned{Cluster: p.cfg.Cluster, Key: o.req.Key, Entry: r.Entry, Found: !r.Mine})
	}
	if o.req.Kind == paxos.Settle && r.Kind == paxos.Damaged {
		p.onSettleBlocked(o, r, out)
	} else if o.req.Kind == paxos.Settle {
		p.onSettled(o, out)
	}
	p.end(o, out)
	if !p.dequeue(o) {
		return
	}
	if r.Kind == paxos.Found && len(r.Entry.Ties) == 0 {
		p.serve(o.req.Key, r.Entry, out) // before startFirst, because these need no round
	} else if r.Kind == paxos.Found && !r.Replaced && o.req.Swaps() && !p.IsUnsettled(o.req.Key) {
		p.failOutdated(o, r.Entry, out)
	}
	p.startFirst(o.req.Key, out)
}

// serve completes the callers' queued puts and gets on key with the permanent entry e. No other
// entry has a vote above the ballot that chose e, so none of those puts can still take effect.
func (p *Proposer) serve(key paxos.Key, e *paxos.Entry, out *paxos.Output) {
	var rest []*op
	for _, o := range p.queues.Items[key] {
		if o.req.Kind != paxos.Put && o.req.Kind != paxos.Get || o.id >= backgroundOp || !o.mayReturn(e) {
			rest = append(rest, o)
			continue
		}
		r := decide(&o.req, paxos.Ballot{}, view{cur: paxos.Vote{Ballot: o.ballot, Entry: e}, known: true}).result
		r.Op = o.id
		out.Results = append(out.Results, r)
		if !o.queue.ownsKey {
			p.countQueued(o, -1)
		}
		p.end(o, out)
	}
	p.queues.Delete(key)
	if len(rest) > 0 {
		p.queues.Set(key, rest)
	}
}

// end removes an operation from every table except its key's queue.
func (p *Proposer) end(o *op, out *paxos.Output) {
	p.setGrowth(o, 0)
	p.ops.Delete(o.id)
	p.cancelRequest(o)
	if o.phase == postponed {
		p.countQueued(o, -1)
	}
	if o.contention.permit != noPermit {
		p.releasePermit(o, out)
	}
	o.phase = ended
	p.ended = append(p.ended, o)
}

// reuse recycles the finished operations. It must run between inputs, when nothing uses them.
func (p *Proposer) reuse() {
	for _, o := range p.ended {
		o.clear()
		p.spare.Keep(o)
	}
	clear(p.ended)
	p.ended = p.ended[:0]
	if cap(p.ended) > 2*containers.MinCapacity {
		p.ended = nil
	}
}

// SetTime starts an input. now is in milliseconds since 1970 UTC, and monotonic in milliseconds on
// a clock that never jumps.
func (p *Proposer) SetTime(now, monotonic int64) {
	p.now, p.monotonic = now, monotonic
	p.reuse()
}

// SetAhead sets how far this node's clock is ahead of the clocks of a quorum, in milliseconds.
func (p *Proposer) SetAhead(ms int64) { p.ahead = ms }

// ID returns the ID of this incarnation of the node.
func (p *Proposer) ID() paxos.NodeID { return p.id }

// Config returns the proposer's current configuration.
func (p *Proposer) Config() *paxos.Config { return p.cfg }

// RecordArrival updates the round-trip estimates with a message from another node. direct is false
// if the message came through a relay.
func (p *Proposer) RecordArrival(env *paxos.Envelope, direct bool) {
	p.rtt.onArrival(p.monotonic, env.From, env.Body, direct, len(p.ops.Items)-p.queued > MaxIdleOps)
}

// RoundTrip returns the estimated round-trip time to a member in microseconds, or 0 if it has not
// been measured.
func (p *Proposer) RoundTrip(member string) int64 { return p.rtt.of(member) }

// Erasing returns the number of running background erasures.
func (p *Proposer) Erasing() int { return p.background.erasing.running }
