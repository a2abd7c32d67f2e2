package driver

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// post sends messages that are not outputs of the state machine.
func (s *Driver) post(messages []paxos.Envelope) {
	if len(messages) == 0 {
		return
	}
	var own []paxos.Envelope
	for _, env := range messages {
		if env.To.Name == s.name {
			own = append(own, env)
		} else {
			s.send(env)
		}
	}
	s.submit(input{envs: own}, false)
}

// mail moves the state machine's outgoing messages to the outboxes, and schedules the next tick.
func (t *task) mail() {
	for _, env := range t.out.Messages {
		if env.To.Name != t.store.name {
			t.store.send(env)
		} else {
			t.store.inspections.answered(&env)
		}
	}
	erased := slices.ContainsFunc(t.out.Learned, func(l paxos.Learned) bool { return l.Entry.Tombstone && !l.Collected })
	at := monotonic()
	t.store.driver.clock.plan(at, min(at+t.next, t.store.peers.PromoteDelayed(at, erased)))
}

// send adds a message to the outbox of its receiver, or of the relay to the receiver.
func (s *Driver) send(env paxos.Envelope) {
	if x := s.tracer.Load(); x != nil {
		x.Sent(env)
	}
	s.peers.Enqueue(s.relays.Load().Next(&env), env)
}

// Send sends a small term to a process on any node. It does not block.
func (s *Driver) Send(node string, to any, term etf.Term) { s.peers.Send(node, to, term, 0) }

// SendLong is Send for a term of about that many bytes.
func (s *Driver) SendLong(node string, to any, term etf.Term, bytes int) {
	s.peers.Send(node, to, term, bytes)
}

// Deliver is SendLong with flow control: see peers.Set.Deliver.
func (s *Driver) Deliver(to etf.Pid, term etf.Term, bytes int) <-chan error {
	return s.peers.Deliver(to, term, bytes)
}
