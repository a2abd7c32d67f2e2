package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// A read-modify-write is several operations: a swap that gets a turn of its own would find its rev outdated. So a node
// can keep one turn for all its operations on a key, from TakeTurn to EndTurn. The coordinator grants turns in order
// of arrival, which makes contended updates fair among the nodes. It treats a kept turn like any other.

// takeTurn requests the turn of a TakeTurn operation. It finishes in keepTurn, or without a turn on its backoff timer.
func (p *Proposer) takeTurn(o *op, out *paxos.Output) {
	o.phase, o.lost = waiting, 1
	p.requestTurn(o, out)
}

// keepTurn finishes a TakeTurn whose turn was granted. An operation of this node that waits for a later turn continues
// now, because the following operations would queue behind it.
func (p *Proposer) keepTurn(o *op, out *paxos.Output) {
	key := o.req.Key
	p.endKeptTurn(key, out)
	p.keptTurns.Set(key, o.id)
	o.turn = false
	p.finish(o, paxos.Result{Kind: paxos.Done}, out)
	if head := p.first(key); head != nil && head.turn && !head.granted && head.phase == waiting {
		p.releaseTurn(head, out)
		p.prepare(head, out)
	}
}

// keepsTurn reports whether this node keeps a turn on a key.
func (p *Proposer) keepsTurn(key paxos.Key) bool {
	_, keeps := p.keptTurns.Items[key]
	return keeps
}

// endKeptTurn returns the turn that this node keeps on a key, if any.
func (p *Proposer) endKeptTurn(key paxos.Key, out *paxos.Output) {
	if id, keeps := p.keptTurns.Items[key]; keeps {
		p.keptTurns.Delete(key)
		p.sendTurnDone(key, id, out)
	}
}
