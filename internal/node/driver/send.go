package driver

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// post sends messages that are not outputs of the state machine.
func (d *Driver) post(messages []paxos.Envelope) {
	if len(messages) == 0 {
		return
	}
	var own []paxos.Envelope
	for _, env := range messages {
		if env.To.Name == d.name {
			own = append(own, env)
		} else {
			d.peers.Enqueue(d.nextHop(&env), &env)
		}
	}
	d.submit(input{envs: own}, false)
}

// enqueueMessages moves the state machine's outgoing messages to the outboxes, and schedules the
// next tick.
func (b *batch) enqueueMessages() {
	d, at := b.driver, monotonic()
	pacing, loaded := &d.combiner.pacing, d.underLoad()
	for i := range b.out.Messages {
		env := &b.out.Messages[i]
		pacing.observe(at, env.Body)
		switch {
		case env.To.Name == d.name:
			d.replies.route(env)
		case loaded && pacing.isBackup(env):
			d.peers.EnqueueDelayed(d.nextHop(env), env)
		default:
			d.peers.Enqueue(d.nextHop(env), env)
		}
	}
	awaited := at < pacing.undelayedUntil || slices.ContainsFunc(b.out.Learned, isErasure)
	d.combiner.ticks.schedule(at, min(at+b.next, d.peers.PromoteDelayed(at, awaited)))
}

// nextHop returns the peer to send a message to: its receiver, or the relay to the receiver. It
// also traces the message.
func (d *Driver) nextHop(env *paxos.Envelope) string {
	if x := d.tracer.Load(); x != nil {
		x.Sent(*env)
	}
	return d.relays.Load().Next(env)
}

// Send sends a small term to a process on any node. It does not block.
func (d *Driver) Send(node string, to any, term etf.Term) { d.peers.Send(node, to, term, 0) }

// SendLong is Send for a large term. bytes is its approximate size. It returns false if the term
// was dropped.
func (d *Driver) SendLong(node string, to any, term etf.Term, bytes int) bool {
	return d.peers.Send(node, to, term, bytes)
}

// Deliver is SendLong with flow control: see peers.Set.Deliver.
func (d *Driver) Deliver(to etf.Pid, term etf.Term, bytes int) <-chan error {
	return d.peers.Deliver(to, term, bytes)
}
