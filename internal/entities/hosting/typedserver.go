package hosting

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/term"
)

// typedServer is the process of a typed instance. It starts when a caller requests the pid, or a
// handler uses its Local as a process.
type typedServer struct {
	server
	// self is the argument of the callbacks, and the Local of all handlers. It has a lazyProcess.
	self *gen.ServerProcess
	// view is set when the process starts, after the following fields.
	view atomic.Pointer[selfView]
	// awaitsWorker is closed when the first callback begins. That callback stands in for the
	// worker, so messages stay in the mailbox until handoff has the status of the worker's last
	// request.
	awaitsWorker chan struct{}
	handoff      chan gen.ServerStatus
}

// awaitWorker is the first message of a typedServer.
type awaitWorker struct{}

func newTypedServer(t *typedInstance) *typedServer {
	s := &typedServer{server: server{actor: &typedActor{instance: t}, instance: t.Instance}}
	state, _ := s.Server.ProcessInit(&lazyProcess{t.host.store.Node(), s}) // Init cannot fail
	s.self = state.State.(*gen.ServerProcess)
	return s
}

// needProcess gives a started instance a process, unless it has one. It is called with the host's
// mutex held, which is safe because that start runs no code of the user.
func (in *Instance) needProcess() error {
	if in.process != nil {
		return nil
	}
	b, err := in.spawn()
	if err != nil {
		return err
	}
	in.adoptProcess(b)
	if !in.isWoken { // it has no worker
		in.typed.server.handoff <- gen.ServerStatusOK
	}
	return nil
}

// process returns the process, which starts if necessary. If it cannot, the handler panics.
func (s *typedServer) process() gen.Process {
	if in := s.instance; s.view.Load() == nil {
		in.host.mu.Lock()
		defer in.host.unlock()
		if err := in.needProcess(); err != nil {
			panic(fmt.Errorf("cannot start the process of the entity: %w", err))
		}
	}
	return s.view.Load()
}

func (*typedServer) Init(*gen.ServerProcess, ...etf.Term) error { return nil }

// ProcessInit binds self to the new process.
func (s *typedServer) ProcessInit(p gen.Process, _ ...etf.Term) (gen.ProcessState, error) {
	view := p.(*selfView)
	s.awaitsWorker, s.handoff = make(chan struct{}), make(chan gen.ServerStatus, 1)
	_ = view.Process.Send(p.Self(), etf.Tuple{etf.Atom("$gen_cast"), awaitWorker{}}) // the mailbox is empty
	context.AfterFunc(p.Context(), s.instance.kill)
	s.view.Store(view)
	return gen.ProcessState{Process: p, State: s.self}, nil
}

func (s *typedServer) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if _, ok := message.(awaitWorker); !ok {
		return s.server.HandleCast(p, message)
	}
	close(s.awaitsWorker)
	status := <-s.handoff
	s.exiting = !continues(status)
	return status
}

// typedActor handles the messages to the pid of a typed instance. They share no save.
type typedActor struct {
	gen.Server
	instance *typedInstance
}

func (a *typedActor) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	t, arrival := a.instance, fenced.Now()
	if err := t.Flush(t.ctx); err != nil {
		return nil, err
	}
	r := t.handlers.HandleCall(t.scopeUntil(time.Time{}), directRequest(request))
	t.confirmSince(arrival)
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
	return statusOf(t.handlers.HandleCast(t.scopeUntil(time.Time{}), directRequest(request)))
}

func (a *typedActor) Terminate(*gen.ServerProcess, string) {
	_ = a.instance.Flush(a.instance.ctx) // the callers get its error
}
