package peers

import (
	"errors"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// delivery is a term that is queued for a process of a peer.
type delivery struct {
	to   any // etf.Pid, etf.Alias or gen.ProcessID
	term etf.Term
	// result receives the outcome of the send. It is nil if the sender does not wait for it.
	result chan<- error
	// call, if set, is made instead of a send.
	call *call
}

// call holds the arguments of Run.
type call struct{ run, dropped func() }

// finish reports the outcome of the send, if the sender waits for it.
func (d delivery) finish(err error) {
	if d.call != nil && err != nil {
		d.call.dropped()
	}
	if d.result != nil {
		d.result <- deliveryError(err)
	}
}

// Send sends a term of about that many bytes to a process on this node or on a peer. It does not
// block. If the term cannot be sent, it is dropped and counted, and Send returns false.
func (s *Set) Send(node string, to any, term etf.Term, bytes int) (sent bool) {
	if service := s.config.Service(); node == s.config.Name && service != nil {
		sent = s.sendLocal(service, to, term) == nil
	} else if l := s.linkTo(node); l != nil {
		sent = l.push(delivery{to: to, term: term}, bytes)
	}
	if !sent {
		s.config.Stats.Dropped.Add(1)
	}
	return sent
}

// Deliver is Send with flow control. The returned channel receives nil once the term has left this
// node's queue, status.ErrBusy if the queue is full, or status.ErrClosed if the process has exited
// or its node is disconnected. A caller that waits for the result before it sends again has at most
// one term in the queue. A nil result does not prove that a remote process received the term.
func (s *Set) Deliver(to etf.Pid, term etf.Term, bytes int) <-chan error {
	l, service := s.linkTo(string(to.Node)), s.config.Service()
	result := make(chan error, 1)
	switch {
	case string(to.Node) == s.config.Name && service != nil:
		result <- deliveryError(s.sendLocal(service, to, term))
	case string(to.Node) == s.config.Name && s.config.Node.IsAlive():
		result <- status.ErrBusy // the first cluster service has not started yet
	case l == nil:
		result <- status.ErrClosed
	case !l.push(delivery{to: to, term: term, result: result}, bytes):
		result <- status.ErrBusy
	}
	return result
}

// Run queues a function that sends a signal to a peer, for a transport with Features.Blocks. It
// does not block, and returns false if the peer is disconnected or its queue is full. Otherwise run
// is called in order with the peer's terms, or dropped is called if the peer disconnects first.
// dropped must not block or call the Set.
func (s *Set) Run(node string, run, dropped func()) bool {
	l := s.linkTo(node)
	return l != nil && l.push(delivery{call: &call{run, dropped}}, 0)
}

// sendLocal sends a term to a process on this node. It sends nothing while the node is stopping:
// ergo then clears the mailboxes without a lock, so a send would be a data race.
func (s *Set) sendLocal(service gen.Process, to any, term etf.Term) error {
	if !s.config.Node.IsAlive() {
		return status.ErrClosed
	}
	return service.Send(to, term)
}

// deliveryError maps the error of a send to the results of Deliver.
func deliveryError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, lib.ErrProcessUnknown), errors.Is(err, lib.ErrProcessIncarnation), errors.Is(err, status.ErrClosed):
		return status.ErrClosed
	}
	return status.ErrBusy // a mailbox is full, or the cluster service is restarting
}
