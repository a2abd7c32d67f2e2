package alarms

import (
	"context"
	"os"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
)

// idleTime is so short that the index has to start most timers for their alarms.
const idleTime = 100 * time.Millisecond

// The kinds of timers. Only one is restored, because the repair of its index after a restore would
// hide a lost hint.
var (
	Timers         = entity.Kind{Name: "timers", Actor: &timer{}, Idle: idleTime}
	RestoredTimers = entity.Kind{Name: "restored_timers", Actor: &timer{}, Idle: idleTime}
)

// Request replaces the alarm of a timer.
type Request struct {
	ID string `etf:"id"`
	// IsRestored selects RestoredTimers.
	IsRestored bool `etf:"is_restored"`
	// Number is unique in a run, and becomes the timer's state.
	Number int `etf:"number"`
	// At is in Unix milliseconds. 0 cancels the alarm, and with Erase also removes the state.
	At    int64 `etf:"at"`
	Erase bool  `etf:"erase"`
}

// Call sends the request from a node.
func (r Request) Call(ctx context.Context, on entity.Local) error {
	kind := &Timers
	if r.IsRestored {
		kind = &RestoredTimers
	}
	return kind.Call(ctx, on, r.ID, r, nil)
}

// timer is the actor of both kinds.
type timer struct{ gen.Server }

// instance is the state of a timer's process.
type instance struct {
	id     string
	number int
	// onAlarm is woke until the first request, and then fired.
	onAlarm eventType
}

func (*timer) Init(p *gen.ServerProcess, args ...etf.Term) error {
	in := &instance{id: args[0].(string), onAlarm: woke}
	p.State = in
	return entity.Load(p, &in.number)
}

func (*timer) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	var r Request
	if err := entity.Decode(message, &r); err != nil {
		return nil, err
	}
	in := p.State.(*instance)
	in.number, in.onAlarm = r.Number, fired
	in.note(p, saving, r.At)
	if err := r.save(p); err != nil {
		return nil, err
	}
	in.note(p, saved, r.At)
	return etf.Atom("ok"), gen.ServerStatusOK
}

func (r Request) save(p gen.Process) error {
	switch {
	case r.Erase:
		return entity.Erase(p)
	case r.At == 0:
		return entity.SaveWithAlarm(p, r.Number, time.Time{})
	}
	return entity.SaveWithAlarm(p, r.Number, time.UnixMilli(r.At))
}

func (*timer) HandleAlarm(p *gen.ServerProcess) error {
	in := p.State.(*instance)
	in.note(p, in.onAlarm, 0)
	return nil
}

func (in *instance) note(p gen.Process, what eventType, at int64) {
	e := event{what: what, number: in.number, at: at, id: in.id, runtime: inGo, node: p.NodeName()}
	e.appendTo(os.Getenv(JournalEnv))
}
