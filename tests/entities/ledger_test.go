package entities

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
)

// actor selects the code of a host. Keyed calls and messages need a Type in Go, which the counter
// is not. Erlang has a module of each name in tests/testdata.
type actor string

const (
	// ledger handles {act, Action}. It returns the number of its notes, to which its alarm adds the
	// note "alarm".
	ledger actor = "ledger"
	// adder has the state of a counter. It increments and returns the count for add and act.
	adder actor = "adder"
)

// ledgerState has the notes of the actions that have taken effect, and the tickets of their posts.
type ledgerState struct {
	Notes   []string        `etf:"notes"`
	Tickets []entity.Ticket `etf:"tickets"`
	Padding []byte          `etf:"padding"`
}

// action is what a ledger does in one handler. Each run first passes the point held, under the
// label of the entity and the note. It fails while the switch handlerFails of that label is on.
type action struct {
	Note  string `etf:"note"`
	Posts []post `etf:"posts"`
	// Crashes is the number of runs on a node that kill their instance.
	Crashes int `etf:"crashes"`
	// Rejects returns errDeclined.
	Rejects bool `etf:"rejects"`
	// Careless makes an Erlang handler ignore a refused save. A Go handler never learns of one.
	Careless bool `etf:"careless"`
	// Cancels cancels the messages of earlier actions.
	Cancels bool `etf:"cancels"`
	Deletes bool `etf:"deletes"`
	// Alarm is a time in Unix ms, or 0.
	Alarm int64 `etf:"alarm"`
	// StateBytes is the padding of the state, and ReplyBytes the size of a binary that is returned.
	StateBytes int    `etf:"state_bytes"`
	ReplyBytes int    `etf:"reply_bytes"`
	Padding    []byte `etf:"padding"`
}

// post is a message that an action posts.
type post struct {
	Kind   etf.Atom `etf:"kind"`
	ID     string   `etf:"id"`
	Action action   `etf:"action"`
	// At is the time of a timer in Unix ms, or 0.
	At int64 `etf:"at"`
	// Follows makes the message follow all that its sender has posted so far.
	Follows bool `etf:"follows"`
	// Repeats makes the receiver post the message again, without an end.
	Repeats bool `etf:"repeats"`
	// Copies is the number of additional messages, and Bytes the padding of each.
	Copies int `etf:"copies"`
	Bytes  int `etf:"bytes"`
}

const errDeclined entity.Error = "declined"

// label identifies the runs of an action in the switches of a driver.
func label(id, note string) string { return id + " " + note }

// actOf returns the method act of any kind, for calls and posts.
func actOf(kind string) entity.Method[action, any] {
	t := &entity.Type[ledgerState]{Kind: entity.Kind{Name: kind}, Repeatable: true}
	return entity.Handle(t, "act", func(*ledgerState, *entity.Context, action) (any, error) { panic("the Type has no host") })
}

func hostAdder(k entity.Kind, o options) gen.SupervisorChildSpec {
	t := &entity.Type[int]{Kind: k, Repeatable: o.repeatable}
	add := func(count *int, _ *entity.Context, _ any) (int, error) {
		*count++
		return *count, nil
	}
	entity.Handle(t, "add", add)
	entity.Handle(t, "act", add)
	return t.Host()
}

func (c *counter) hostLedger(k entity.Kind, o options) gen.SupervisorChildSpec {
	t := &entity.Type[ledgerState]{Kind: k, Repeatable: o.repeatable, Batch: o.batch}
	entity.Handle(t, "act", c.act)
	if o.alarms {
		t.Alarm = func(s *ledgerState, _ *entity.Context) error {
			s.Notes = append(s.Notes, "alarm")
			return nil
		}
	}
	return t.Host()
}

func (c *counter) act(s *ledgerState, ctx *entity.Context, a action) (any, error) {
	run := label(ctx.ID, a.Note)
	c.noteFiring(run)
	if c.pass(place{held, run}) <= a.Crashes {
		ctx.Local.(gen.Process).Kill()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	switch {
	case c.isOn(place{handlerFails, run}):
		return nil, errors.New("no_database")
	case c.isOn(place{handlerMissing, run}):
		return nil, entity.ErrUnknownRequest
	case a.Rejects:
		return nil, errDeclined
	}
	if a.Cancels {
		for _, ticket := range s.Tickets {
			ctx.Cancel(ticket)
		}
	}
	for _, p := range a.Posts {
		for range 1 + p.Copies {
			s.Tickets = append(s.Tickets, p.send(ctx, s.Tickets))
		}
	}
	if a.Alarm > 0 {
		ctx.SetAlarm(time.UnixMilli(a.Alarm))
	}
	if a.Deletes {
		ctx.Delete()
	}
	s.Notes, s.Padding = append(s.Notes, a.Note), make([]byte, a.StateBytes)
	if a.ReplyBytes > 0 {
		return bytes.Repeat([]byte("x"), a.ReplyBytes), nil
	}
	return len(s.Notes), nil
}

func (p post) send(ctx *entity.Context, earlier []entity.Ticket) entity.Ticket {
	var options []entity.PostOption
	if p.At > 0 {
		options = append(options, entity.At(time.UnixMilli(p.At)))
	}
	if p.Follows {
		options = append(options, entity.After(slices.Clone(earlier)...))
	}
	if p.Repeats {
		p.Action.Posts = []post{p}
	}
	p.Action.Padding = make([]byte, p.Bytes)
	return actOf(string(p.Kind)).Post(ctx, p.ID, p.Action, options...)
}
