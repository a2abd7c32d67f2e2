package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/chaos/planned"
)

// The kinds. The entities front-N of left and right call back-N of the other kind, so calls go in
// both directions without a cycle. The callee casts back before it replies. Jobs get work that
// takes longer than their shutdown time.
var (
	left  = entity.Kind{Name: "left", Actor: &counter{}, Remember: true}
	right = entity.Kind{Name: "right", Actor: &counter{}, Remember: true}
	jobs  = entity.Kind{Name: "jobs", Actor: &counter{}, Remember: true,
		Idle: 500 * time.Millisecond, Shutdown: 2 * time.Second}
)

// kindOf returns the kind whose name starts an id, or nil. An Erlang instance knows only its id.
func kindOf(id string) *entity.Kind {
	name, _, _ := strings.Cut(id, "/")
	return map[string]*entity.Kind{left.Name: &left, right.Name: &right, jobs.Name: &jobs}[name]
}

const (
	singletonName = "clock"
	singletonID   = "singleton/" + singletonName
	// tickInterval is the time between two messages of the singleton to itself.
	tickInterval = 200 * time.Millisecond
	// slowStopTime is how long Terminate takes on one node when all stop.
	slowStopTime = 3 * time.Second
)

// message is a call or a cast. The numbers of one sender rise.
type message struct {
	Sender string `etf:"sender"`
	Number int    `etf:"number"`
	// Work is how long the callback takes, in milliseconds.
	Work int `etf:"work"`
	// Exit makes the instance exit normally after a cast.
	Exit bool `etf:"exit"`
	// CastBack is the id of an entity that gets a cast during the callback.
	CastBack string `etf:"cast_back"`
	// Steps is the number of casts to itself with which the entity continues, one after the other.
	// With Endless, it continues while planned.ChainsFile exists.
	Steps   int  `etf:"steps"`
	Endless bool `etf:"endless"`
	// Flood makes an instance in Go call a process that floods it.
	Flood bool `etf:"flood"`
}

// sender numbers the messages of one goroutine, and records their acknowledgments.
type sender struct {
	name string
	last int
}

// senders counts the senders of this process.
var senders atomic.Int64

func newSender() *sender {
	return &sender{name: fmt.Sprint(journal.Node, "/", senders.Add(1), "/", os.Getpid())}
}

func (s *sender) call(ctx context.Context, on entity.Local, id string, m message) error {
	return s.send(id, m, func(m message) error { return kindOf(id).Call(ctx, on, id, m, nil) })
}

func (s *sender) cast(ctx context.Context, on entity.Local, id string, m message) error {
	return s.send(id, m, func(m message) error { return kindOf(id).Cast(ctx, on, id, m) })
}

func (s *sender) send(id string, m message, deliver func(message) error) error {
	s.last++
	m.Sender, m.Number = s.name, s.last
	err := deliver(m)
	if err == nil {
		journal.Add(planned.Acknowledged, id, m.Number, m.Sender)
	}
	return err
}

// counter is the actor of all kinds and of the singleton. It counts its messages, and saves the
// count only in Terminate, so every unclean stop shows as lost state.
type counter struct{ gen.Server }

// instance is the state of a counter's process.
type instance struct {
	id     string
	count  int
	sender *sender
}

func (*counter) Init(p *gen.ServerProcess, args ...etf.Term) error {
	in := &instance{id: args[0].(string), sender: newSender()}
	if err := entity.Load(p, &in.count); err != nil {
		return err
	}
	p.State = in
	journal.Add(planned.Started, in.id, in.count, "")
	if in.id == singletonID {
		p.SendAfter(p.Self(), etf.Atom("tick"), tickInterval)
	}
	return nil
}

func (*counter) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	in := p.State.(*instance)
	in.callOtherKind(p, message{Work: 100, CastBack: in.id})
	return etf.Atom("ok"), handle(p, request)
}

func (*counter) HandleCast(p *gen.ServerProcess, request etf.Term) gen.ServerStatus {
	return handle(p, request)
}

func (*counter) HandleInfo(p *gen.ServerProcess, info etf.Term) gen.ServerStatus {
	if info == noise {
		return gen.ServerStatusOK
	}
	in := p.State.(*instance)
	in.record(message{Sender: in.sender.name, Number: in.count + 1})
	p.SendAfter(p.Self(), info, tickInterval)
	return gen.ServerStatusOK
}

func (*counter) Terminate(p *gen.ServerProcess, _ string) {
	in, started := p.State.(*instance)
	if !started {
		return
	}
	in.callOtherKind(p, message{})
	if slowNode, _ := outage(); slowNode == journal.Node && kindOf(in.id) == &left {
		time.Sleep(slowStopTime)
	}
	if err := entity.Save(p, in.count); err != nil {
		journal.Report("save of "+in.id, err)
	}
	journal.Note(planned.Stopped, in.id)
}

// outage reports whether all nodes are stopping, and on which one Terminate is slow.
func outage() (slowNode string, allStop bool) {
	text, err := os.ReadFile(filepath.Join(*runDir, planned.OutageFile))
	return string(text), err == nil
}

func handle(p *gen.ServerProcess, request etf.Term) gen.ServerStatus {
	var m message
	if err := entity.Decode(request, &m); err != nil {
		return err
	}
	in := p.State.(*instance)
	time.Sleep(time.Duration(m.Work) * time.Millisecond)
	if m.CastBack != "" {
		in.cast(p, "cast back", m.CastBack, message{})
	}
	if m.Flood {
		in.callFlooder(p)
	}
	in.castNextStep(p, m)
	in.record(m)
	if m.Exit {
		return gen.ServerStatusStop
	}
	return gen.ServerStatusOK
}

func (in *instance) record(m message) {
	in.count++
	journal.Add(planned.Handled, in.id, m.Number, m.Sender)
}

func (in *instance) cast(p gen.Process, activity, id string, m message) {
	if err := in.sender.cast(context.Background(), p, id, m); err != nil {
		journal.Report(activity+" from "+in.id, err)
	}
}

// callOtherKind makes the call of a front entity. Not even a refusal is acceptable, because the
// instance cannot turn to another node.
func (in *instance) callOtherKind(p gen.Process, m message) {
	kind, number, isFront := strings.Cut(in.id, "/front-")
	if _, allStop := outage(); !isFront || allStop { // no host would take the call
		return
	}
	other := left
	if kind == left.Name {
		other = right
	}
	if err := in.sender.call(context.Background(), p, other.Name+"/back-"+number, m); err != nil {
		journal.Report("call between kinds from "+in.id, err)
	}
}
