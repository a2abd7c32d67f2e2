package hosting

import (
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

const (
	// DefaultShutdown is the default of Options.Shutdown. With the store's handover timeout, it is
	// the 30 s that Kubernetes allows by default.
	DefaultShutdown = 10 * time.Second
	// frontMailboxSize is the number of requests that may wait for the registered process of a
	// kind.
	frontMailboxSize = 4096
	// keeperMailboxSize is the number of lookups that may wait for the keeper of a singleton.
	keeperMailboxSize = 1024
)

// Options are those of entity.Kind, which documents them. Shutdown must be positive.
type Options struct {
	Idle, Shutdown, Deadline time.Duration
	Remember, Interruptible  bool
	Version                  uint64
	// Schema has the Version and the Migrations, which must be valid.
	Schema statemerge.Schema
}

// spec describes a kind.
type spec struct {
	Options
	// kind is the term in the keys of the records, and label the value of the metrics' label.
	kind  etf.Term
	label string
	// child returns the process of an instance. It is nil for a host that only routes.
	child     func(*Instance) gen.SupervisorChildSpec
	singleton bool
	// alarms is set if the instances can handle an alarm.
	alarms bool
	// code is set for an entity.Type.
	code *handlerenv.Code
}

// hasIndex reports whether entities start without a request.
func (s *spec) hasIndex() bool { return s.Remember || s.alarms }

// isRepeatable reports whether the host accepts keyed calls and messages.
func (s *spec) isRepeatable() bool { return s.code != nil && s.code.Repeatable }

// Kind returns the supervisor child that hosts the entities of a kind. Without an actor it only
// routes requests.
func Kind(name string, actor gen.ServerBehavior, process gen.ProcessOptions, o Options) gen.SupervisorChildSpec {
	s := spec{Options: o, kind: etf.Atom(name), label: name}
	_, s.alarms = actor.(AlarmHandler)
	if actor != nil {
		s.child = func(in *Instance) gen.SupervisorChildSpec {
			return gen.SupervisorChildSpec{Child: &server{actor: actor, instance: in}, Options: process, Args: []etf.Term{in.entity.id}}
		}
	}
	return s.supervisorChild()
}

// Typed is Kind for the handlers of an entity.Type.
func Typed(name string, code handlerenv.Code, process gen.ProcessOptions, o Options) gen.SupervisorChildSpec {
	s := spec{Options: o, kind: etf.Atom(name), label: name, alarms: code.HasAlarms, code: &code}
	s.child = func(in *Instance) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Child: in.typed.server, Options: process}
	}
	return s.supervisorChild()
}

func (s spec) supervisorChild() gen.SupervisorChildSpec {
	child := &front{spec: s, endReservation: ergoext.Reserve(s.label)} // a bucket may have the name
	return gen.SupervisorChildSpec{Name: s.label, Child: child, Options: gen.ProcessOptions{MailboxSize: frontMailboxSize}}
}

// Singleton returns the supervisor child of sup.Singleton, which is called the keeper.
func Singleton(name any, instance func(token uint64) gen.SupervisorChildSpec) gen.SupervisorChildSpec {
	s := spec{Options: Options{Shutdown: DefaultShutdown}, singleton: true,
		kind: coord.SingletonKey(name), label: string(coord.SingletonModule),
		child: func(in *Instance) gen.SupervisorChildSpec { return instance(in.token) }}
	return gen.SupervisorChildSpec{Child: &front{spec: s}, Options: gen.ProcessOptions{MailboxSize: keeperMailboxSize}}
}
