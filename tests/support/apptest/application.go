package apptest

import (
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/pauseuntil"
)

// Application returns a user's application with one child.
func Application(name string, child gen.ProcessBehavior) gen.ApplicationBehavior {
	return &application{name: name, child: child}
}

type application struct {
	gen.Application
	name  string
	child gen.ProcessBehavior
}

func (a *application) Load(...etf.Term) (gen.ApplicationSpec, error) {
	return gen.ApplicationSpec{Name: a.name, Children: []gen.ApplicationChildSpec{{Child: a.child}}}, nil
}

func (*application) Start(gen.Process, ...etf.Term) {}

// Supervisor returns a user's one-for-one supervisor, whose children may include a
// pauseuntil.Child.
func Supervisor(children ...gen.SupervisorChildSpec) gen.ProcessBehavior {
	return &supervisor{children: children}
}

type supervisor struct {
	pauseuntil.Supervisor
	children []gen.SupervisorChildSpec
}

func (s *supervisor) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{Children: s.children, Strategy: gen.SupervisorStrategy{Type: gen.SupervisorStrategyOneForOne,
		Restart: gen.SupervisorStrategyRestartPermanent, Intensity: 5, Period: 10}}, nil
}
