package main

import (
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/pauseuntil"
	"github.com/paxoskv/paxoskv/sup"
)

// bucket has one key for each reserved seat.
const bucket = "seats"

// tickets is the ergo application.
type tickets struct{ gen.Application }

func (*tickets) Load(...etf.Term) (gen.ApplicationSpec, error) {
	return gen.ApplicationSpec{
		Name:      "tickets",
		StartType: gen.ApplicationStartPermanent, // the node stops if the supervisor exits
		Children:  []gen.ApplicationChildSpec{{Name: "tickets_sup", Child: &supervisor{}}},
	}, nil
}

func (*tickets) Start(gen.Process, ...etf.Term) {}

// supervisor embeds pauseuntil.Supervisor instead of gen.Supervisor, so that it starts no actor if
// the pause fails.
type supervisor struct{ pauseuntil.Supervisor }

func (*supervisor) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{
		Strategy: gen.SupervisorStrategy{
			Type:      gen.SupervisorStrategyOneForOne,
			Restart:   gen.SupervisorStrategyRestartPermanent,
			Intensity: 5,
			Period:    10,
		},
		Children: []gen.SupervisorChildSpec{
			{Child: sup.Bucket(bucket)},
			pauseuntil.Child("", 5*time.Minute, paxoskv.Default().WaitForQuorum),
			sup.Isolate(gen.SupervisorChildSpec{Name: "box_office", Child: &boxOffice{}}),
			sup.Isolate(gen.SupervisorChildSpec{Name: "board", Child: &board{}}),
		},
	}, nil
}
