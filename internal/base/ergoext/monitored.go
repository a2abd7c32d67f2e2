package ergoext

import (
	"context"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// Down is the error of a Monitored whose server has exited, does not exist ("noproc") or is
// disconnected ("noconnection").
type Down struct{ Reason string }

func (d Down) Error() string { return "the server is down: " + d.Reason }

// Monitored is a temporary process that monitors a server for an actor, and may wait for the reply
// to a call.
//
// An actor that uses it instead of its own Call can do so in Init, where ergo's Call blocks
// forever, and learns at once that the server is down.
type Monitored struct {
	caller
	process gen.Process
	monitor etf.Ref
	down    chan Down
	// others are the other messages that the process has received. Only its callbacks access them.
	others []etf.Term
}

// Monitor starts to monitor a server, and sends it request as a call unless that is nil. After an
// error nothing was sent; otherwise the caller must call Wait.
func Monitor[S gen.ProcessID | etf.Pid](actor Spawner, server S, request etf.Term) (_ *Monitored, err error) {
	m := &Monitored{caller: caller{to: server, request: request, replies: make(chan Reply, 1)}, down: make(chan Down, 1)}
	m.process, err = actor.Spawn("", gen.ProcessOptions{MailboxSize: 4, DirectboxSize: 1}, m)
	if err != nil {
		return nil, err
	}
	if m.sendErr != nil {
		Kill(m.process)
		return nil, m.sendErr
	}
	return m, nil
}

// Init sends the request, and then creates the monitor.
func (m *Monitored) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	if m.request != nil {
		_ = m.caller.Init(p) // it returns no error
	}
	if m.sendErr == nil {
		m.monitor = p.MonitorProcess(m.to)
	}
	return nil
}

// flush requests the other messages.
type flush chan []etf.Term

// HandleInfo delivers the reply or the DOWN message to Wait, and keeps other messages for Finish.
func (m *Monitored) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	switch x := message.(type) {
	case gen.MessageDown:
		if x.Ref == m.monitor {
			m.monitor = etf.Ref{}
			m.down <- Down{x.Reason}
		}
	case flush:
		x <- m.others
	default:
		if t, _ := message.(etf.Tuple); len(t) == 2 && t[0] == etf.Term(m.ref) {
			return m.caller.HandleInfo(p, message)
		}
		if len(m.others) < maxOthers {
			m.others = append(m.others, message)
		}
	}
	return gen.ServerStatusOK
}

// Terminate removes the monitor, which ergo would keep until the server exits.
func (m *Monitored) Terminate(p *gen.ServerProcess, _ string) {
	if m.monitor != (etf.Ref{}) {
		p.DemonitorProcess(m.monitor)
	}
}

// Wait returns the reply, a Down, or the cause of ctx, and stops the process.
func (m *Monitored) Wait(ctx context.Context) (etf.Term, error) {
	defer Kill(m.process)
	return m.Await(ctx)
}

// maxOthers is how many messages other than the reply a Monitored keeps.
const maxOthers = 2

// Finish stops the process, and returns the first messages other than the reply that it has
// received by now.
func (m *Monitored) Finish() []etf.Term {
	defer Kill(m.process)
	others := make(flush, 1)
	Deliver(m.process, others)
	select {
	case all := <-others:
		return all
	case <-m.process.Context().Done():
		return nil
	}
}

// Await is Wait without stopping the process. The caller must call Finish.
func (m *Monitored) Await(ctx context.Context) (etf.Term, error) {
	var err error
	select {
	case r := <-m.replies:
		return r.Term, nil
	case err = <-m.down:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	select {
	case r := <-m.replies:
		return r.Term, nil
	default:
		return nil, err
	}
}

// MinBackoff and MaxBackoff bound the delay before a send to a full mailbox is retried.
const MinBackoff, MaxBackoff = time.Millisecond, time.Second

// Deliver sends a message to a local process. While its mailbox is full, Deliver retries until the
// process exits.
func Deliver(p gen.Process, message etf.Term) {
	if notify, ok := p.Context().Value(notifierKey{}).(Notifier); ok && notify(p.Self(), message) {
		return
	}
	for backoff := MinBackoff; p.IsAlive() && p.Send(p.Self(), message) != nil; backoff = min(2*backoff, MaxBackoff) {
		select {
		case <-time.After(backoff):
		case <-p.Context().Done():
		}
	}
}
