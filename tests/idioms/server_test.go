package idioms

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
)

// The callbacks that an idiom sends to a scriptedServer.
type (
	onCall    = func(p process, from gen.ServerFrom) (etf.Term, gen.ServerStatus)
	onMessage = func(p process) gen.ServerStatus
	onDirect  = func(p process, ref etf.Ref) (any, gen.DirectStatus)
	onInit    = func(p process) error
)

// scriptedServer is a gen.Server whose messages are its callbacks, so that an idiom has both sides
// in one place. It notes any other message, and an entity saves its notes in Terminate.
type scriptedServer struct {
	gen.Server
	// values has the messages by their number, because the request of an entity must be a term. It
	// also has the onInit of an id.
	values sync.Map
	last   atomic.Int64
}

// process is the argument of a callback.
type process struct {
	*gen.ServerProcess
	*memory
}

type memory struct {
	notes []string
	// onInfo and onTerminate are optional callbacks.
	onInfo      func(message etf.Term)
	onTerminate func(reason string)
}

func processOf(p *gen.ServerProcess) process { return process{p, p.State.(*memory)} }

func (m *memory) note(v any) gen.ServerStatus {
	m.notes = append(m.notes, fmt.Sprint(v))
	return gen.ServerStatusOK
}

// pack returns a term that stands for a message.
func (s *scriptedServer) pack(message any) etf.Term {
	number := s.last.Add(1)
	s.values.Store(number, message)
	return etf.Tuple{number}
}

// unpack reverses pack, and returns any other message unchanged.
func (s *scriptedServer) unpack(message etf.Term) any {
	var number int64
	if packed, ok := message.(etf.Tuple); ok && entity.Decode(packed[0], &number) == nil {
		message, _ = s.values.Load(number)
	}
	return message
}

func (s *scriptedServer) Init(p *gen.ServerProcess, args ...etf.Term) error {
	m := new(memory)
	p.State = m
	if isEntity(p) {
		if err := entity.Load(p, &m.notes); err != nil {
			return err
		}
	}
	if callback, ok := s.values.Load(args[0]); ok && len(m.notes) == 0 {
		return callback.(onInit)(processOf(p))
	}
	return nil
}

func isEntity(p gen.Process) bool { return entity.Token(p) != 0 }

func (s *scriptedServer) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	message = s.unpack(message)
	if callback, ok := message.(onCall); ok {
		return callback(processOf(p), from)
	}
	return done, processOf(p).note(message)
}

func (s *scriptedServer) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	message = s.unpack(message)
	if callback, ok := message.(onMessage); ok {
		return callback(processOf(p))
	}
	return processOf(p).note(message)
}

func (s *scriptedServer) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if callback := processOf(p).onInfo; callback != nil {
		callback(message)
		return gen.ServerStatusOK
	}
	return s.HandleCast(p, message)
}

func (*scriptedServer) HandleDirect(p *gen.ServerProcess, ref etf.Ref, message any) (any, gen.DirectStatus) {
	return message.(onDirect)(processOf(p), ref)
}

func (*scriptedServer) Terminate(p *gen.ServerProcess, reason string) {
	m := processOf(p).memory
	if isEntity(p) {
		_ = entity.Save(p, m.notes) // after a failure, the idiom misses its notes
	}
	if m.onTerminate != nil {
		m.onTerminate(reason)
	}
}
