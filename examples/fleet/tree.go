package main

import (
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/sup"
)

type application struct {
	gen.Application
	store sup.Options
}

func (a *application) Load(...etf.Term) (gen.ApplicationSpec, error) {
	return gen.ApplicationSpec{
		Name:      "fleet",
		StartType: gen.ApplicationStartPermanent, // the node stops if the supervisor exits
		Children:  []gen.ApplicationChildSpec{{Child: &supervisor{store: a.store}}},
	}, nil
}

func (*application) Start(gen.Process, ...etf.Term) {}

type supervisor struct {
	gen.Supervisor
	store sup.Options
}

func (s *supervisor) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{
		Strategy: gen.SupervisorStrategy{
			Type:      gen.SupervisorStrategyOneForOne,
			Restart:   gen.SupervisorStrategyRestartPermanent,
			Intensity: 5,
			Period:    10,
		},
		Children: []gen.SupervisorChildSpec{
			{Child: sup.Cluster(s.store)},  // once for each node
			{Child: sup.Bucket("")},        // the default bucket, for entities and singletons
			{Child: sup.Bucket("devices")}, // the registry
			sup.Isolate(histories.Host()),
			sup.Isolate(sup.Singleton(etf.Atom("scheduler"), func(uint64) gen.SupervisorChildSpec {
				return gen.SupervisorChildSpec{Child: &scheduler{}}
			})),
			sup.Isolate(gen.SupervisorChildSpec{Name: "connections", Child: &connections{}}),
		},
	}, nil
}

// connections supervises the processes of the devices that are connected to this node. It restarts
// none, because a device then connects again, possibly to another node.
type connections struct{ gen.Supervisor }

func (*connections) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{
		Strategy: gen.SupervisorStrategy{
			Type:    gen.SupervisorStrategySimpleOneForOne,
			Restart: gen.SupervisorStrategyRestartTemporary,
		},
		Children: []gen.SupervisorChildSpec{{Name: "device", Child: &device{}}},
	}, nil
}
