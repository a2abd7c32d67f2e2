package ergoext

import (
	"runtime"
	"strings"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// IsCalledByServerInit reports whether gen.Server.ProcessInit has called the caller, which is how
// gen.Server looks up its callbacks.
func IsCalledByServerInit() bool {
	pc, _, _, _ := runtime.Caller(2)
	return strings.HasSuffix(runtime.FuncForPC(pc).Name(), "/gen.(*Server).ProcessInit")
}

// StopOnce returns the callbacks of one process, without those after a stop or a panic. gen.Server
// may pass on further messages before it exits, and blocks forever if two of them fail too.
func StopOnce(callbacks gen.ServerBehavior) gen.ServerBehavior {
	return &stopOnce{ServerBehavior: callbacks}
}

type stopOnce struct {
	gen.ServerBehavior
	// isExiting is set during a callback, and stays set if that ends the process.
	isExiting bool
}

func (s *stopOnce) run(callback func() gen.ServerStatus) gen.ServerStatus {
	if s.isExiting {
		return gen.ServerStatusIgnore
	}
	s.isExiting = true
	status := callback()
	s.isExiting = status != gen.ServerStatusOK && status != gen.ServerStatusIgnore
	return status
}

// HandleCall implements gen.ServerBehavior.
func (s *stopOnce) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (reply etf.Term, status gen.ServerStatus) {
	status = s.run(func() gen.ServerStatus {
		reply, status = s.ServerBehavior.HandleCall(p, from, message)
		return status
	})
	return reply, status
}

// HandleCast implements gen.ServerBehavior.
func (s *stopOnce) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	return s.run(func() gen.ServerStatus { return s.ServerBehavior.HandleCast(p, message) })
}

// HandleInfo implements gen.ServerBehavior.
func (s *stopOnce) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	return s.run(func() gen.ServerStatus { return s.ServerBehavior.HandleInfo(p, message) })
}

// HandleDirect implements gen.ServerBehavior. Its status is a reply, so only a panic ends the
// process.
func (s *stopOnce) HandleDirect(p *gen.ServerProcess, ref etf.Ref, message any) (reply any, status gen.DirectStatus) {
	status = gen.DirectStatusIgnore
	_ = s.run(func() gen.ServerStatus {
		reply, status = s.ServerBehavior.HandleDirect(p, ref, message)
		return gen.ServerStatusOK
	})
	return reply, status
}
