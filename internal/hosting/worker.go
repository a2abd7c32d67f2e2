package hosting

import (
	"context"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/handlerenv"
	"github.com/paxoskv/paxoskv/term"
)

// An ergo process takes about 25 KB, and the handlers of a Type need none. So they run in a worker:
// a goroutine that serves the instance only while it has requests. The instance gets a process when
// its pid is first needed, and that process then runs the handlers.

// work is the worker. It counts as a wakeup, so isWoken is set while it runs.
func (t *typedInstance) work() {
	growStack(0)
	for {
		var status gen.ServerStatus
		if a, _, exit := t.next(); exit {
			status = errShutdown
		} else if a != nil {
			status = t.handle(a)
		}
		if !continues(status) {
			_ = t.Flush(t.ctx) // the callers get its error
		}
		if !t.keepsWorking(status) {
			return
		}
	}
}

// keepsWorking follows a request of the worker, and reports whether it has another.
func (t *typedInstance) keepsWorking(status gen.ServerStatus) bool {
	t.host.mu.Lock()
	defer t.host.unlock()
	if continues(status) {
		t.endRequest()
	}
	switch {
	case t.handoff != nil:
		t.handoff <- status
	case !continues(status):
		t.onExit(exitReason(status))
	case !t.over && t.hasWork():
		return true
	}
	t.isWoken = false
	t.wake()
	return false
}

// exitReason returns the reason with which a gen.Server exits after a status.
func exitReason(status gen.ServerStatus) string {
	if status == gen.ServerStatusStop {
		return "normal"
	}
	return status.Error()
}

// needProcess gives a started instance a process, unless it has one. It is called with the host's
// mutex held, which is safe because that start runs no code of the user.
func (in *Instance) needProcess() error {
	if in.process != nil {
		return nil
	}
	handoff := make(chan gen.ServerStatus, 1)
	if !in.isWoken {
		handoff <- gen.ServerStatusOK
	}
	in.typed.handoff = handoff
	b, err := in.spawn()
	if err != nil {
		in.typed.handoff = nil
		return err
	}
	in.adoptProcess(b)
	return nil
}

// typedServer is the process of a typed instance.
type typedServer struct{ server }

// ProcessLoop leaves all messages in the mailbox until the worker has finished its request.
func (s *typedServer) ProcessLoop(state gen.ProcessState, started chan<- bool) string {
	t := s.instance.typed
	started <- true
	stop := context.AfterFunc(state.Context(), t.kill)
	status := <-t.handoff
	stop()
	if !continues(status) {
		return exitReason(status)
	}
	p := state.State.(*gen.ServerProcess)
	t.scope = handlerenv.Scope{Context: p.Context(), Local: p}
	return s.server.ProcessLoop(state, make(chan bool, 1))
}

// typedActor handles the messages to the pid of a typed instance. They share no save.
type typedActor struct {
	gen.Server
	instance *typedInstance
}

func (a *typedActor) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	t := a.instance
	if err := t.Flush(t.ctx); err != nil {
		return nil, err
	}
	r := t.handlers.HandleCall(t.scope, directRequest(request))
	if r.Confirms {
		t.confirm()
	}
	_ = p.SendReply(from, directReply(r)) // it fails only if the instance is fenced
	if r.Stops {
		return nil, gen.ServerStatusStop
	}
	return nil, gen.ServerStatusIgnore
}

// directRequest encodes a message. One that is no term becomes a request without a handler.
func directRequest(message etf.Term) term.Raw {
	request, err := term.Encode(message)
	if err != nil {
		return success(etf.Tuple{}).value
	}
	return request
}

// directReply returns {ok, Raw} or {error, Reason}.
func directReply(r handlerenv.Result) etf.Term {
	if r.Err == nil {
		return etf.Tuple{etf.Atom(succeeded), elements(r.Reply, 2)[1]}
	}
	reply, _ := term.Decode(r.Reply) // this node has encoded it
	return reply
}

func (a *typedActor) HandleCast(_ *gen.ServerProcess, request etf.Term) gen.ServerStatus {
	t := a.instance
	if err := t.Flush(t.ctx); err != nil {
		return err
	}
	return statusOf(t.handlers.HandleCast(t.scope, directRequest(request)))
}

func (a *typedActor) Terminate(*gen.ServerProcess, string) {
	_ = a.instance.Flush(a.instance.ctx) // the callers get its error
}
