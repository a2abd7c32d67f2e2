package explore

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/proposer"
)

// driver runs one operation on a real proposer, input by input.
type driver struct {
	p       *proposer.Proposer
	counter *paxos.Counter
	self    paxos.NodeID
	cfg     *paxos.Config
	req     paxos.Request
	fast    bool
	out     paxos.Output
}

// newDriver starts an operation on a proposer that belongs to no ballot of the run.
func newDriver(cfg *paxos.Config, r paxos.Request) *driver {
	return startDriver(cfg, proposerID(0), 0, r, false)
}

// startDriver starts an operation. The next counter that it draws is counter + 1.
func startDriver(cfg *paxos.Config, self paxos.NodeID, counter uint64, r paxos.Request, fast bool) *driver {
	c := new(paxos.Counter)
	c.Observe(paxos.Ballot{Counter: counter})
	p := proposer.NewProposer(self, c, localNode{fast}, paxos.Timing{Suspicion: paxos.MaxSuspicion})
	d := &driver{p: p, counter: c, self: self, cfg: cfg, req: r, fast: fast}
	d.p.AllowProvisional(true)
	d.p.SetUp(cfg.Acceptors())
	d.p.Adopt(cfg, &d.out)
	d.p.Start(1, r, &d.out)
	d.armFirstTimeouts()
	return d
}

// inRound starts an operation and advances it to phase 1 of its ballot. If the operation starts
// with a query, it gets replies that force a round: a live entry whose tie is gone or, for a
// collect, a tombstone at different ballots. The search thus covers every round that could start;
// the reader covers queries.
func inRound(t history) *driver {
	cfg, b, r := t.cfg, t.b, t.req
	counter := ballot(b).Counter - 1
	if !r.ExpectsWrite() {
		counter--
	}
	abandons := t.needsValue && r.Kind != paxos.Reaccept
	if abandons {
		counter += 2 * maxBallots
	}
	d := startDriver(cfg, proposerID(b), counter, r, t.fast)
	if q, _, ok := last[paxos.Query](d); ok {
		for i, from := range cfg.Acceptors() {
			v := paxos.Vote{Ballot: ballot(1), Own: true, Tie: paxos.Gone,
				Entry: &paxos.Entry{Rev: ballot(1), Ties: []paxos.Tie{tie(1)}}}
			if r.Kind == paxos.CollectTombstone {
				v = paxos.Vote{Ballot: ballot(1 + i), Own: true, Entry: &paxos.Entry{Rev: ballot(1), Tombstone: true}}
			}
			d.receive(from, paxos.Answer{Key: key, Round: q.Round, Vote: v, Record: true})
		}
	}
	if abandons {
		d.abandonRound(b)
	}
	for _, e := range d.out.Messages {
		if m, ok := e.Body.(paxos.Prepare); ok && m.Ballot == ballot(b) {
			return d
		}
	}
	panic(fmt.Sprintf("the core did not open ballot %d of %v, so the search does not know how to drive it", b, r))
}

// deliver passes a message from acceptor from to the proposer.
func (d *driver) deliver(from int, m paxos.Body) {
	if d.fast && from == 0 {
		d.receive(d.self, m) // the local acceptor
		return
	}
	d.receive(nodeID(from), m)
}

func (d *driver) receive(from paxos.NodeID, m paxos.Body) {
	d.p.Step(paxos.Envelope{From: from, To: d.self, Cluster: d.cfg.Cluster, Epoch: d.cfg.Epoch,
		Body: m}, &d.out)
	d.armFirstTimeouts()
}

// armFirstTimeouts appends the first timeout of a new request to the timers in the output. The
// proposer queues it instead, and it is due at once because the driver's delays are zero.
func (d *driver) armFirstTimeouts() {
	for t, isDue := d.p.Overdue(); isDue; t, isDue = d.p.Overdue() {
		d.out.Timers = append(d.out.Timers, t)
	}
}

// sendNoise sends the proposer of ballot b messages that it must ignore: replies of other epochs
// and clusters, replies to other proposers, and replies from non-members.
func (d *driver) sendNoise(b int) {
	// Counting one would show in the result, as an entry that no put created or a tie that is gone.
	foreign := &paxos.Entry{Rev: ballot(maxBallots + 1)}
	vote := paxos.Vote{Ballot: ballot(maxBallots + 1), Entry: foreign, Own: true, Tie: paxos.Gone}
	answers := func(at paxos.Ballot, round uint64) []paxos.Body {
		return []paxos.Body{paxos.Promise{Key: key, Ballot: at, Vote: vote}, paxos.Accepted{Key: key, Ballot: at},
			paxos.Inspected{Key: key, Round: round, Tie: paxos.Gone},
			paxos.Answer{Key: key, Round: round, Vote: vote, Record: true}}
	}
	asked, _, _ := last[paxos.Inspect](d)
	env := paxos.Envelope{To: d.self, Cluster: d.cfg.Cluster, Epoch: d.cfg.Epoch}
	send := func(from paxos.NodeID, e paxos.Envelope, bodies []paxos.Body) {
		for _, m := range bodies {
			e.From, e.Body = from, m
			d.p.Step(e, &d.out)
			d.armFirstTimeouts()
		}
	}
	mine, theirs := answers(ballot(b), asked.Round), answers(paxos.Ballot{Counter: ballot(b).Counter, Proposer: proposerID(0)}, asked.Round+1)
	earlier, later, elsewhere := env, env, env
	earlier.Epoch--
	later.Epoch++
	elsewhere.Cluster++
	for _, n := range d.cfg.Acceptors() {
		send(n, earlier, mine)
		send(n, later, mine)
		send(n, elsewhere, mine)
		send(n, env, theirs)
		otherIncarnation := n
		otherIncarnation.Incarnation += 100
		send(otherIncarnation, env, mine)
	}
}

// expire fires the most recent timer.
func (d *driver) expire() {
	if n := len(d.out.Timers); n > 0 {
		d.p.Fire(d.out.Timers[n-1], &d.out)
		d.armFirstTimeouts()
	}
}

// result returns the result of the operation, if it has finished.
func (d *driver) result() (paxos.Result, bool) {
	if len(d.out.Results) == 0 {
		return paxos.Result{}, false
	}
	r := d.out.Results[0]
	if !d.req.Earlier.IsZero() && r.Kind == paxos.Found && r.Entry.Value == d.req.Value {
		r.Mine = true // values are unique, so the entry is that of an attempt of this put
	}
	if d.req.WithoutValue && r.Kind == paxos.Found && r.Entry.IsLost() {
		r.Entry = r.Entry.Stub() // see checkLostResult
	}
	return r, true
}

// last returns the last message of type M that the proposer sent, and its recipient.
func last[M paxos.Body](d *driver) (m M, to paxos.NodeID, sent bool) {
	for _, e := range d.out.Messages {
		if x, ok := e.Body.(M); ok {
			m, to, sent = x, e.To, true
		}
	}
	return m, to, sent
}
