package entities

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// counter is the actor that driver describes.
type counter struct {
	gen.Server
	// over ends all waits.
	over context.Context

	mu     sync.Mutex
	on     map[place]bool
	passed map[place]int
	fired  map[string][]int64
}

type place struct {
	point point
	id    string
}

type count struct {
	id      string
	n       int
	unsaved bool
}

func (c *counter) isOn(at place) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.on[at]
}

// pass returns the number of passes, including this one.
func (c *counter) pass(at place) int {
	c.mu.Lock()
	c.passed[at]++
	n := c.passed[at]
	c.mu.Unlock()
	for c.isOn(at) && c.over.Err() == nil {
		time.Sleep(time.Millisecond)
	}
	return n
}

func (c *counter) noteFiring(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fired[id] = append(c.fired[id], time.Now().UnixMilli())
}

func (c *counter) Init(p *gen.ServerProcess, args ...etf.Term) error {
	s := &count{id: args[0].(string)}
	p.State = s
	err := entity.Load(p, &s.n)
	c.pass(place{inInit, s.id})
	switch {
	case c.isOn(place{initFails, s.id}):
		return errors.New("no_database")
	case c.isOn(place{initIgnores, s.id}):
		return entity.ErrIgnore
	case c.isOn(place{initSetsAlarm, s.id}):
		return entity.SaveWithAlarm(p, s.n, entity.Now(p).Add(initAlarmDelay))
	}
	return err
}

func (c *counter) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	s := p.State.(*count)
	if raw, isRaw := request.(term.Raw); isRaw { // a remote call by pid, on a node without dist.Options.DropIn
		var err error
		request, err = term.Decode(raw)
		if err != nil {
			return nil, err
		}
	}
	name, _ := request.(etf.Atom)
	var argument etf.Term
	if pair, _ := request.(etf.Tuple); len(pair) == 2 {
		name, _ = pair[0].(etf.Atom)
		argument = pair[1]
	}
	switch name {
	case "add":
		s.n, s.unsaved = s.n+1, false
		return s.n, entity.Save(p, s.n)
	case "bump":
		s.n, s.unsaved = s.n+1, true
		return s.n, gen.ServerStatusOK
	case "get":
		return s.n, gen.ServerStatusOK
	case "erase":
		s.n, s.unsaved = 0, false
		return ok, entity.Erase(p)
	case "token":
		return entity.Token(p), gen.ServerStatusOK
	case "node":
		return p.Self().Node, gen.ServerStatusOK
	case "stop":
		return ok, gen.ServerStatusStop
	case "crash":
		return nil, errors.New("crashed")
	case "ignore":
		c.pass(place{ignored, s.id})
		return nil, gen.ServerStatusIgnore
	case "held":
		c.pass(place{held, s.id})
		return c.HandleCall(p, from, argument)
	case "later":
		go func() {
			c.pass(place{later, s.id})
			_ = p.SendReply(from, argument) // the scenario checks the caller's result
		}()
		return nil, gen.ServerStatusIgnore
	case "save":
		_ = entity.Save(p, argument) // the reply must not arrive after an error
		return ok, gen.ServerStatusOK
	case "load":
		var state any = etf.Atom("none")
		err := entity.Load(p, &state)
		return state, err
	case "sleep":
		var ms int
		err := entity.Decode(argument, &ms)
		time.Sleep(time.Duration(ms) * time.Millisecond)
		return ok, err
	case "each":
		return c.handleEach(p, from, argument.(etf.List))
	case "call", "cast":
		return sendToEntity(p, name, argument.(etf.Tuple)), gen.ServerStatusOK
	case "step":
		if !c.isOn(place{enough, s.id}) {
			defer sendToEntity(p, "cast", etf.Tuple{argument, []byte(s.id), request})
		}
		time.Sleep(stepTime)
		return c.HandleCall(p, from, etf.Atom("add"))
	case "spin":
		time.Sleep(stepTime)
		return ok, p.Cast(p.Self(), request)
	case "next":
		if term.Format(argument) != term.Format(s.n+1) {
			return s.n, gen.ServerStatusOK
		}
		return c.HandleCall(p, from, etf.Atom("bump"))
	case "alarm":
		return handleAlarmRequest(p, argument)
	case "now":
		return entity.Now(p).UnixMilli(), gen.ServerStatusOK
	}
	return request, gen.ServerStatusOK
}

// stepTime is the duration of a step, which keeps a chain of them from using a whole CPU.
const stepTime = 20 * time.Millisecond

// sendToEntity sends a call or a cast, which is given as {Kind, Id, Request}.
func sendToEntity(p *gen.ServerProcess, op etf.Atom, target etf.Tuple) etf.Atom {
	ctx, cancel := context.WithTimeout(p.Context(), expect.Timeout)
	defer cancel()
	kind, id := entity.Kind{Name: string(target[0].(etf.Atom))}, string(target[1].([]byte))
	var err error
	if op == "call" {
		err = kind.Call(ctx, p, id, target[2], nil)
	} else {
		err = kind.Cast(ctx, p, id, target[2])
	}
	if err != nil {
		return "failed"
	}
	return ok
}

func (c *counter) handleEach(p *gen.ServerProcess, from gen.ServerFrom, requests etf.List) (etf.Term, gen.ServerStatus) {
	reply, status := c.HandleCall(p, from, requests[0])
	if status != gen.ServerStatusOK || len(requests) == 1 {
		return reply, status
	}
	return c.handleEach(p, from, requests[1:])
}

// handleAlarmRequest sets or cancels the alarm, or returns it if there is no argument.
func handleAlarmRequest(p *gen.ServerProcess, argument etf.Term) (etf.Term, gen.ServerStatus) {
	var at time.Time
	switch {
	case argument == nil && entity.Alarm(p).IsZero():
		return etf.Atom("none"), gen.ServerStatusOK
	case argument == nil:
		return entity.Alarm(p).UnixMilli(), gen.ServerStatusOK
	case argument != etf.Atom("cancel"):
		var ms int64
		if err := entity.Decode(argument, &ms); err != nil {
			return nil, err
		}
		at = time.UnixMilli(ms)
	}
	err := entity.SaveWithAlarm(p, p.State.(*count).n, at)
	if errors.Is(err, entity.ErrOldHosts) {
		return etf.Atom("old_hosts"), gen.ServerStatusOK
	}
	return ok, err
}

func (c *counter) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	_, status := c.HandleCall(p, gen.ServerFrom{}, message)
	return status
}

func (c *counter) Terminate(p *gen.ServerProcess, reason string) {
	s := p.State.(*count)
	if reason != "shutdown" {
		return
	}
	c.pass(place{inTerminate, s.id})
	if !s.unsaved || entity.Save(p, s.n) == nil {
		c.pass(place{terminated, s.id})
	}
}

// alarmCounter is a counter with an alarm handler.
type alarmCounter struct{ *counter }

func (c *alarmCounter) HandleAlarm(p *gen.ServerProcess) error {
	s := p.State.(*count)
	c.noteFiring(s.id)
	c.pass(place{inAlarm, s.id})
	switch {
	case c.isOn(place{alarmFails, s.id}):
		return errors.New("no_database")
	case c.isOn(place{alarmCrashes, s.id}):
		panic("crashed")
	}
	s.n, s.unsaved = s.n+1, false
	if s.n < 3 && c.isOn(place{alarmRepeats, s.id}) {
		return entity.SaveWithAlarm(p, s.n, entity.Alarm(p))
	}
	return entity.Save(p, s.n)
}
