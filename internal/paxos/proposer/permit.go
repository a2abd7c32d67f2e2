package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// Permits resolve contention on a key. An operation that has lost three rounds requests a permit
// from the key's coordinator, which grants one at a time. The operation and the revs of its ballots
// stay with its own proposer. Permits only prevent dueling proposers: safety does not depend on
// them, and an operation that gets no permit continues without one.

// permits is the coordinator's queue of permit requests for one key. The first request has the
// permit.
type permits struct {
	waiting []permit
	serial  uint64
}

// permit identifies the operation that requested a permit.
type permit struct {
	node paxos.NodeID
	op   uint64
}

// permitState is how far an operation is in obtaining a permit.
type permitState uint8

const (
	noPermit permitState = iota
	permitRequested
	permitGranted
)

// requestPermit requests a permit from the key's coordinator. If there is none, the operation
// retries without a permit.
func (p *Proposer) requestPermit(o *op, out *paxos.Output) {
	coordinator := paxos.Coordinator(o.req.Key, p.reached)
	if coordinator.IsZero() {
		p.backOff(o, backingOff, o.contention.lostRounds, out)
		return
	}
	o.contention.permit = permitRequested
	o.phase, o.round = awaitingPermit, p.counter.Draw(p.now)
	o.resends = 0
	p.round.Set(o.round, o)
	p.send(paxos.PermitRequest{Key: o.req.Key, Op: uint64(o.id)}, out, coordinator)
	out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerResend, Attempt: 1, Op: o.id, Round: o.round})
}

// resendPermit repeats a permit request. After three repetitions the operation continues without a
// permit.
func (p *Proposer) resendPermit(o *op, t paxos.Timer, out *paxos.Output) {
	coordinator := paxos.Coordinator(o.req.Key, p.reached)
	o.resends++
	if o.resends > 3 || coordinator.IsZero() {
		p.cancelRequest(o)
		p.backOff(o, backingOff, o.contention.lostRounds, out)
		return
	}
	p.send(paxos.PermitRequest{Key: o.req.Key, Op: uint64(o.id)}, out, coordinator)
	t.Attempt++
	out.Timers = append(out.Timers, t)
}

// onPermitRequest queues a permit request, unless it is a duplicate, and grants the permit if it is
// first.
func (p *Proposer) onPermitRequest(from paxos.NodeID, m paxos.PermitRequest, out *paxos.Output) {
	w := permit{from, m.Op}
	ts := p.permits[m.Key]
	if ts == nil {
		ts = &permits{}
		p.permits[m.Key] = ts
	}
	for i, x := range ts.waiting {
		if x == w {
			if i == 0 {
				p.grant(m.Key, w, out) // the grant was lost
			}
			return
		}
	}
	ts.waiting = append(ts.waiting, w)
	if len(ts.waiting) == 1 {
		p.givePermit(m.Key, ts, out)
	}
}

func (p *Proposer) grant(key paxos.Key, w permit, out *paxos.Output) {
	p.send(paxos.PermitGrant{Key: key, Op: w.op}, out, w.node)
}

func (p *Proposer) givePermit(key paxos.Key, ts *permits, out *paxos.Output) {
	ts.serial = p.counter.Draw(p.now)
	p.grant(key, ts.waiting[0], out)
	out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerPermit, Attempt: 1, Key: key, Round: ts.serial})
}

// onPermitGrant starts the round that waited for the permit, or returns a permit that is not
// needed.
func (p *Proposer) onPermitGrant(from paxos.NodeID, m paxos.PermitGrant, out *paxos.Output) {
	if id, keeps := p.keptPermits.Items[m.Key]; keeps && id == paxos.OpID(m.Op) {
		return // a duplicate
	}
	o := p.ops.Items[paxos.OpID(m.Op)]
	if o == nil || o.contention.permit == noPermit || o.req.Key != m.Key {
		p.send(paxos.PermitDone(m), out, from)
		return
	}
	if o.req.Kind == paxos.TakePermit {
		p.keepPermit(o, out)
	} else if o.phase.isIdle() && o.queue.ownsKey && o.contention.permit == permitRequested {
		o.contention.permit, o.contention.lostRounds = permitGranted, 0
		p.cancelRequest(o)
		p.prepare(o, out)
	}
}

// releasePermit returns an operation's permit to the coordinator, or withdraws its request.
func (p *Proposer) releasePermit(o *op, out *paxos.Output) {
	p.sendPermitDone(o.req.Key, o.id, out)
	o.contention.permit = noPermit
}

func (p *Proposer) sendPermitDone(key paxos.Key, id paxos.OpID, out *paxos.Output) {
	if coordinator := paxos.Coordinator(key, p.reached); !coordinator.IsZero() {
		p.send(paxos.PermitDone{Key: key, Op: uint64(id)}, out, coordinator)
	}
}

// onPermitDone removes a permit request from any position in the queue.
func (p *Proposer) onPermitDone(from paxos.NodeID, m paxos.PermitDone, out *paxos.Output) {
	ts := p.permits[m.Key]
	if ts == nil {
		return
	}
	for i, w := range ts.waiting {
		if w == (permit{from, m.Op}) {
			p.endPermit(m.Key, ts, i, out)
			return
		}
	}
}

// onPermitExpired revokes a permit that was kept for too long.
func (p *Proposer) onPermitExpired(t paxos.Timer, out *paxos.Output) {
	if ts := p.permits[t.Key]; ts != nil && ts.serial == t.Round {
		p.endPermit(t.Key, ts, 0, out)
	}
}

func (p *Proposer) endPermit(key paxos.Key, ts *permits, i int, out *paxos.Output) {
	ts.waiting = append(ts.waiting[:i], ts.waiting[i+1:]...)
	switch {
	case len(ts.waiting) == 0:
		delete(p.permits, key)
	case i == 0:
		p.givePermit(key, ts, out)
	}
}
