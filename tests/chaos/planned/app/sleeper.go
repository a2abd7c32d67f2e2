package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/chaos/planned"
)

const (
	// sleepTime is so long that an instance stops as idle before its alarm.
	sleepTime = 3 * time.Second
	// sleeperCount is the number of sleepers that one command starts.
	sleeperCount = 4
)

var sleepers = entity.Kind{Name: "sleepers", Actor: &sleeper{}, Idle: 200 * time.Millisecond}

// sleeper sets its alarm in each Init, so the start for the alarm postpones it.
type sleeper struct{ gen.Server }

func (*sleeper) Init(p *gen.ServerProcess, args ...etf.Term) error {
	p.State = args[0]
	return entity.SaveWithAlarm(p, 0, entity.Now(p).Add(sleepTime))
}

func (*sleeper) HandleAlarm(p *gen.ServerProcess) error {
	journal.Note(planned.Fired, p.State.(string))
	return entity.Erase(p)
}

func (c *clients) startSleepers() {
	ctx, cancel := context.WithTimeout(context.Background(), roundTimeout)
	defer cancel()
	for range sleeperCount {
		id := fmt.Sprint(sleepers.Name, "/", rand.Uint64())
		journal.Note(planned.Armed, id)
		if _, err := sleepers.Start(ctx, c.node, id); err != nil {
			journal.Report("start of "+id, err)
		}
	}
}
