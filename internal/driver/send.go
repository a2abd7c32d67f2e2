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
			d.send(env)
		}
	}
	d.submit(input{envs: own}, false)
}

// enqueueMessages moves the state machine's outgoing messages to the outboxes, and schedules the next tick.
func (b *batch) enqueueMessages() {
	for _, env := range b.out.Messages {
		if env.To.Name != b.driver.name {
			b.driver.send(env)
		} else {
			b.driver.replies.route(&env)
		}
	}
	erased := slices.ContainsFunc(b.out.Learned, func(l paxos.Learned) bool { return l.Entry.Tombstone && !l.Collected })
	at := monotonic()
	b.driver.combiner.ticks.schedule(at, min(at+b.next, b.driver.peers.PromoteDelayed(at, erased)))
}

// send adds a message to the outbox of its receiver, or of the relay to the receiver.
func (d *Driver) send(env paxos.Envelope) {
	if x := d.tracer.Load(); x != nil {
		x.Sent(env)
	}
	d.peers.Enqueue(d.relays.Load().Next(&env), env)
}

// Send sends a small term to a process on any node. It does not block.
func (d *Driver) Send(node string, to any, term etf.Term) { d.peers.Send(node, to, term, 0) }

// SendLong is Send for a large term. bytes is its approximate size.
func (d *Driver) SendLong(node string, to any, term etf.Term, bytes int) {
	d.peers.Send(node, to, term, bytes)
}

// Deliver is SendLong with flow control: see peers.Set.Deliver.
func (d *Driver) Deliver(to etf.Pid, term etf.Term, bytes int) <-chan error {
	return d.peers.Deliver(to, term, bytes)
}
