package ergoext

import (
	"sync/atomic"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"

	"github.com/paxoskv/paxoskv/term"
)

// Idle is a process that does nothing but exist, so that keys can be tied to it. A program may have
// very many, so it is not a gen.Server, and its mailboxes hold only one message.
type Idle struct {
	// The process exits when End or, unless it is Terminable, Cut is closed. Either may be nil.
	End, Cut <-chan struct{}
	// Terminable makes the process exit on the message of OTP's sys:terminate.
	Terminable bool
	// Ended is called just before the process exits, for any reason, to notify the store. If it is
	// nil, the store must monitor the process.
	Ended   func(etf.Pid)
	exiting atomic.Bool
}

// WillNotify reports whether Ended is set and has not been called yet.
func (i *Idle) WillNotify() bool { return i.Ended != nil && !i.exiting.Load() }

// IdleOptions are the process options with which to spawn an Idle.
var IdleOptions = gen.ProcessOptions{MailboxSize: 1, DirectboxSize: 1}

// ProcessInit does nothing.
func (*Idle) ProcessInit(p gen.Process, _ ...etf.Term) (gen.ProcessState, error) {
	return gen.ProcessState{Process: p}, nil
}

// ProcessLoop discards messages until the process exits; any client can read the pid from a key's
// ties and send to it. All other work is in functions that are not inlined, so that most of these
// processes keep the minimum goroutine stack.
func (i *Idle) ProcessLoop(p gen.ProcessState, started chan<- bool) string {
	from, killed := p.ProcessChannels(), p.Context().Done()
	started <- true
	if i.Terminable {
		return i.awaitTermination(p)
	}
	for {
		select {
		case <-from.Mailbox:
		case d := <-from.Direct:
			refuse(p.Process, &d)
		case <-i.End:
			return i.exit(p.Self(), "normal", nil)
		case <-i.Cut:
			return i.exit(p.Self(), "normal", nil)
		case <-killed:
			return i.exit(p.Self(), "kill", from.GracefulExit)
		}
	}
}

// awaitTermination is the loop of a Terminable process.
//
//go:noinline
func (i *Idle) awaitTermination(p gen.ProcessState) string {
	for from := p.ProcessChannels(); ; {
		select {
		case m := <-from.Mailbox:
			if isTerminate(m.Message) {
				return i.exit(p.Self(), "shutdown", nil)
			}
		case d := <-from.Direct:
			refuse(p.Process, &d)
		case <-i.End:
			return i.exit(p.Self(), "normal", nil)
		case <-p.Context().Done():
			return i.exit(p.Self(), "kill", from.GracefulExit)
		}
	}
}

// isTerminate reports whether a message is {system, From, {terminate, Reason}}.
func isTerminate(message etf.Term) bool {
	if raw, remote := message.(term.Raw); remote {
		message, _ = term.Decode(raw)
	}
	t, _ := message.(etf.Tuple)
	if len(t) != 3 || t[0] != etf.Term(etf.Atom("system")) {
		return false
	}
	request, _ := t[2].(etf.Tuple)
	return len(request) == 2 && request[0] == etf.Term(etf.Atom("terminate"))
}

//go:noinline
func refuse(p gen.Process, d *gen.ProcessDirectMessage) {
	_ = p.PutSyncReply(d.Ref, nil, lib.ErrUnsupportedRequest)
}

// exit calls Ended and returns the exit reason: that of a pending exit signal, or else reason.
//
//go:noinline
func (i *Idle) exit(pid etf.Pid, reason string, killed <-chan gen.ProcessGracefulExitRequest) string {
	if i.Ended != nil {
		i.exiting.Store(true) // first, so that WillNotify never promises a call that has been made
		i.Ended(pid)
	}
	return SignaledReason(killed, reason)
}
