package ergoext

import (
	"fmt"
	"runtime/debug"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
)

// Server is the base type that an actor embeds instead of gen.Server. Its loop runs the callbacks
// inline, it answers the requests of OTP's module sys, and it ignores messages for which the actor
// has no callback.
//
// gen.Server starts a goroutine for each message and waits for it, so that a callback can use Call
// while the loop receives the reply. This project's actors never block: if a reply is not ready,
// another goroutine sends it later. Running callbacks inline saves two goroutine switches per
// message. Everything else is as in gen.Server of ergo v1.999.224: callbacks, statuses, exit
// signals, and the exit reason "panic" after a panic.
//
// A callback must not use Call or CallWithTimeout of its process: it would block the loop that
// receives the reply, and deadlock.
type Server struct{ gen.Server }

// HandleInfo ignores the message.
func (*Server) HandleInfo(*gen.ServerProcess, etf.Term) gen.ServerStatus { return gen.ServerStatusOK }

// HandleCast ignores the message.
func (*Server) HandleCast(*gen.ServerProcess, etf.Term) gen.ServerStatus { return gen.ServerStatusOK }

// IdleHandler is implemented by actors that batch work across messages. The loop calls Rest after
// a message that leaves the mailbox empty.
type IdleHandler interface{ Rest(*gen.ServerProcess) }

// loop runs one process.
type loop struct {
	p *gen.ServerProcess
	b gen.ServerBehavior
}

// ProcessLoop handles messages until the process exits, and returns the exit reason.
func (*Server) ProcessLoop(ps gen.ProcessState, started chan<- bool) string {
	// gen.Server's ProcessInit has just set both to these types.
	l := loop{p: ps.State.(*gen.ServerProcess), b: ps.Behavior().(gen.ServerBehavior)}
	started <- true
	reason := l.run(ps.ProcessChannels())
	l.b.Terminate(l.p, reason)
	Ending(ps)
	return reason
}

func (l *loop) run(from gen.ProcessChannels) string {
	killed := l.p.Context().Done()
	idle, handlesIdle := l.b.(IdleHandler)
	for {
		reason := ""
		select {
		case m := <-from.Mailbox:
			reason = l.runCallback(func() string {
				why := l.message(m.Message)
				if handlesIdle && why == "" && len(from.Mailbox) == 0 {
					idle.Rest(l.p)
				}
				return why
			})
		case d := <-from.Direct:
			reason = l.runCallback(func() string { return l.direct(d) })
		case x := <-from.GracefulExit:
			if !l.p.TrapExit() {
				// The ergo runtime also kills the process. If this process exited first, the
				// runtime would panic in the process whose exit signal it is delivering.
				<-killed
				return x.Reason
			}
			// Queue it after the messages that the dead process sent before.
			_ = l.p.Send(l.p.Self(), gen.MessageExit{Pid: x.From, Reason: x.Reason})
		case <-killed:
			return SignaledReason(from.GracefulExit, "kill")
		}
		if reason != "" {
			return reason
		}
	}
}

// SignaledReason returns the reason of a pending exit signal, or otherwise fallback. A process that
// does not trap exits is killed right after the signal, and may detect the kill first.
func SignaledReason(signals <-chan gen.ProcessGracefulExitRequest, fallback string) string {
	select {
	case x := <-signals:
		return x.Reason
	default:
		return fallback
	}
}

// runCallback runs callback and recovers from a panic. It returns the exit reason, or "" to
// continue.
func (l *loop) runCallback(callback func() string) (reason string) {
	if lib.CatchPanic() {
		defer func() {
			if r := recover(); r != nil {
				lib.Warning("Server terminated %s[%q]. Panic reason: %v\n%s", l.p.Self(), l.p.Name(), r, debug.Stack())
				reason = "panic"
			}
		}()
	}
	return callback()
}

func (l *loop) message(message any) string {
	t, ok := message.(etf.Tuple)
	if !ok || len(t) < 2 {
		return l.info(message)
	}
	switch {
	case len(t) == 3 && t[0] == etf.Term(etf.Atom("$gen_call")):
		if from, ok := parseFrom(t[1]); ok {
			return l.call(from, t[2])
		}
	case len(t) == 2 && t[0] == etf.Term(etf.Atom("$gen_cast")):
		return reasonOf(l.b.HandleCast(l.p, t[1]))
	case len(t) == 2:
		// A reply to a goroutine that made a call on behalf of this process.
		if ref, ok := t[0].(etf.Ref); ok && l.p.PutSyncReply(ref, t[1], nil) == nil {
			return ""
		}
	}
	return l.info(message)
}

// parseFrom decodes the From of a call: {Pid, Ref}, or {Pid, [alias|Ref]} as Erlang's gen sends it
// since OTP 24.
func parseFrom(term etf.Term) (from gen.ServerFrom, ok bool) {
	t, _ := term.(etf.Tuple)
	if len(t) != 2 {
		return from, false
	}
	from.Pid, ok = t[0].(etf.Pid)
	if !ok {
		return from, false
	}
	tag := t[1]
	if improper, isImproper := tag.(etf.ListImproper); isImproper { // ergo and dist deliver it as a proper list
		tag = etf.List(improper)
	}
	if l, isList := tag.(etf.List); isList && len(l) == 2 && l[0] == etf.Term(etf.Atom("alias")) {
		tag, from.ReplyByAlias = l[1], true
	}
	from.Ref, ok = tag.(etf.Ref)
	return from, ok
}

func (l *loop) call(from gen.ServerFrom, message etf.Term) string {
	reply, status := l.b.HandleCall(l.p, from, message)
	if status == gen.ServerStatusOK {
		if err := l.p.SendReply(from, reply); err != nil {
			lib.Log("no reply to %s: %s", from.Pid, err)
		}
	}
	return reasonOf(status)
}

func (l *loop) info(message any) string {
	m, ok := parseSystem(message)
	if !ok {
		return reasonOf(l.b.HandleInfo(l.p, message))
	}
	state := etf.Map{}
	if s, ok := l.p.State.(Inspectable); ok {
		state = s.SystemState()
	}
	return m.serve(l.p, state)
}

func (l *loop) direct(d gen.ProcessDirectMessage) string {
	reply, status := l.b.HandleDirect(l.p, d.Ref, d.Message)
	if status != gen.DirectStatusIgnore {
		_ = l.p.PutSyncReply(d.Ref, reply, status) // fails if the caller has stopped waiting
	}
	return ""
}

// reasonOf returns the exit reason for a callback's status, or "" if the process continues.
func reasonOf(status gen.ServerStatus) string {
	switch status {
	case gen.ServerStatusOK, gen.ServerStatusIgnore:
		return ""
	case gen.ServerStatusStop:
		return "normal"
	}
	return fmt.Sprint(status)
}
