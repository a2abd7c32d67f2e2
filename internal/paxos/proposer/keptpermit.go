package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// A read-modify-write is several operations: a swap that gets a permit of its own would find its
// rev outdated. So a node can keep one permit for all its operations on a key, from TakePermit to
// EndPermit. The coordinator grants permits in order of arrival, which makes contended updates fair
// among the nodes. It treats a kept permit like any other.

// takePermit requests the permit of a TakePermit operation. It finishes in keepPermit, or without a
// permit on its backoff timer.
func (p *Proposer) takePermit(o *op, out *paxos.Output) {
	o.contention.lostRounds = 1
	p.requestPermit(o, out)
}

// keepPermit finishes a TakePermit whose permit was granted. An operation of this node that waits
// for a later permit continues now, because the following operations would queue behind it.
func (p *Proposer) keepPermit(o *op, out *paxos.Output) {
	key := o.req.Key
	p.endKeptPermit(key, out)
	p.keptPermits.Set(key, o.id)
	o.contention.permit = noPermit
	p.finish(o, paxos.Result{Kind: paxos.Done}, out)
	if head := p.first(key); head != nil && head.contention.permit == permitRequested && head.phase.isIdle() {
		p.releasePermit(head, out)
		p.prepare(head, out)
	}
}

// keepsPermit reports whether this node keeps a permit on a key.
func (p *Proposer) keepsPermit(key paxos.Key) bool {
	_, keeps := p.keptPermits.Items[key]
	return keeps
}

// endKeptPermit returns the permit that this node keeps on a key, if any.
func (p *Proposer) endKeptPermit(key paxos.Key, out *paxos.Output) {
	if id, keeps := p.keptPermits.Items[key]; keeps {
		p.keptPermits.Delete(key)
		p.sendPermitDone(key, id, out)
	}
}
