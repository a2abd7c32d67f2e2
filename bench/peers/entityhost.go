package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// This file is the part of the entity scenarios that runs in the nodes' processes.

// An entityOrder is a command to the host of a node. The zero value only requests its entityCounts.
type entityOrder struct {
	// Host starts the host, and Close stops the node cleanly.
	Host, Close bool
	// WithAlarms gives the counters of that host alarms, instead of remembering them.
	WithAlarms bool
	// AwaitIndex waits until the index is complete. Reindex marks it as stale before that.
	AwaitIndex, Reindex bool
	// AwaitHints waits until the index has that many hints.
	AwaitHints int
	// Increment calls each entity of a range once. Finish also makes it exit.
	Increment, Finish idRange
	// Alarms writes sleeping entities, and Delays requests the delays of the alarms that have
	// fired.
	Alarms *alarmBatch
	Delays bool
	// FreeMemory does the work that the Go runtime would do in the background after a bulk load.
	FreeMemory bool
	// Run is the operation of a scenario that the node measures itself. For scales its duration.
	Run string
	// Time repeats one of the timed operations For that long.
	Time string
	For  time.Duration
	// Callers starts clients that increment random entities of a range, until the order
	// StopCallers.
	Callers     idRange
	StopCallers bool
	// Profile is the file of a CPU profile, which lasts until the order StopProfile.
	Profile     string
	StopProfile bool
}

// An idRange selects the entities whose numbers are at least From and less than To.
type idRange struct{ From, To int }

func entityID(number int) string { return fmt.Sprint("account/", number) }

// entityCounts describes one node, or the sum of several.
type entityCounts struct {
	// Hosts is the number of hosts that the node knows.
	Hosts int
	// Running is the number of instances, and Total the sum of their counters.
	Running, Total int
	// StoreOperations is the number of the node's reads and changes of single keys.
	StoreOperations int
	// StoreReads is the number of keys that it has read, including those of listings.
	StoreReads int
	// Failed is the number of failed calls. Only StopCallers sets it.
	Failed int
}

// The requests of a counter. It replies to any other with its value.
const (
	incrementRequest = etf.Atom("increment")
	readRequest      = etf.Atom("read")
	// slowRequest is an increment that takes serviceTime longer.
	slowRequest = etf.Atom("slow")
	// finishRequest is an increment after which the entity exits normally.
	finishRequest = etf.Atom("finish")
	crashRequest  = etf.Atom("crash")
)

// counterKind is the name of the kind.
const counterKind = etf.Atom("counters")

// counter is the actor of the entities. Without an id it is a plain gen.Server.
type counter struct {
	gen.Server
	running, total atomic.Int64
	// jobs has the function that the next cast runs.
	jobs chan func(*gen.ServerProcess)
}

func (c *counter) Init(p *gen.ServerProcess, id ...etf.Term) error {
	value := new(int64)
	p.State = value
	if len(id) == 0 {
		return nil
	}
	if err := entity.Load(p, value); err != nil {
		return err
	}
	c.total.Add(*value)
	c.running.Add(1)
	return nil
}

func (c *counter) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	switch request {
	case incrementRequest:
		return c.increment(p)
	case slowRequest:
		time.Sleep(serviceTime)
		return c.increment(p)
	case finishRequest:
		value, err := c.increment(p)
		if err != nil {
			return nil, err
		}
		return value, gen.ServerStatusStop
	case crashRequest:
		panic("the caller has requested a crash")
	}
	return *p.State.(*int64), gen.ServerStatusOK
}

func (c *counter) increment(p *gen.ServerProcess) (int64, error) {
	value := p.State.(*int64)
	*value++
	c.total.Add(1)
	return *value, entity.Save(p, *value)
}

func (c *counter) HandleCast(p *gen.ServerProcess, _ etf.Term) gen.ServerStatus {
	job := <-c.jobs
	job(p)
	return gen.ServerStatusOK
}

func (c *counter) Terminate(p *gen.ServerProcess, _ string) {
	c.running.Add(-1)
	c.total.Add(-*p.State.(*int64))
}

// An entityHost is the host of the counters on one node, with its clients.
type entityHost struct {
	node  ergo.Node
	kind  entity.Kind
	actor counter
	// plain is a process that is no entity. It makes the timed calls, and serves those by pid.
	plain       gen.Process
	stopCallers func() (times histogram, failed int)
	stopProfile func()
}

// entityMailboxSize is small, as the documentation of entity.Kind advises for many entities.
const entityMailboxSize = 8

func newEntityHost(n ergo.Node) *entityHost {
	h := &entityHost{node: n, actor: counter{jobs: make(chan func(*gen.ServerProcess), 1)}}
	h.kind = entity.Kind{Name: string(counterKind), Actor: &h.actor, Remember: true, Options: gen.ProcessOptions{MailboxSize: entityMailboxSize}}
	return h
}

func (h *entityHost) follow(ctx context.Context, o entityOrder, a *answer) (err error) {
	switch {
	case o.Host:
		err = h.start(ctx, o.WithAlarms)
	case o.Close:
		return paxoskv.Default().Close()
	case o.Increment != idRange{}:
		err = h.callEach(ctx, o.Increment, incrementRequest)
	case o.Finish != idRange{}:
		err = h.callEach(ctx, o.Finish, finishRequest)
	case o.AwaitIndex:
		err = awaitIndex(ctx)
	case o.Reindex:
		err = reindex(ctx)
	case o.AwaitHints > 0:
		err = awaitHints(ctx, o.AwaitHints)
	case o.Alarms != nil:
		err = o.Alarms.put(ctx)
	case o.Delays:
		a.Delays = h.kind.Actor.(*alarmCounter).firedDelays()
	case o.FreeMemory:
		debug.FreeOSMemory()
	case o.Run == overloaded:
		a.Figures, err = h.overload(ctx, o.For)
	case o.Run == besideCrashes:
		a.Figures, err = h.callBesideCrashes(ctx, o.For)
	case o.Run == idling:
		a.Figures = measureIdle(o.For)
	case o.Time != "":
		a.Measured.Times, err = h.time(ctx, o.Time, o.For)
	case o.Callers != idRange{}:
		h.startCallers(ctx, o.Callers)
	case o.StopCallers:
		a.Measured.Times, a.Entities.Failed = h.stopCallers()
	case o.Profile != "":
		h.stopProfile, err = profile(o.Profile)
	case o.StopProfile:
		h.stopProfile()
	}
	stats := &bucket.OfNode(h.node).Driver.Stats
	a.Entities.StoreOperations = int(stats.Puts.Load() + stats.Gets.Load())
	a.Entities.StoreReads = int(stats.Gets.Load() + stats.ListedKeys.Load())
	a.Entities.Hosts = len(h.kind.Hosts(h.node))
	a.Entities.Running, a.Entities.Total = int(h.actor.running.Load()), int(h.actor.total.Load())
	return err
}

// plainKey is the key that has the pid of a node's plain process.
func plainKey(node string) string { return "plain/" + node }

func (h *entityHost) start(ctx context.Context, withAlarms bool) (err error) {
	if withAlarms {
		h.kind.Actor, h.kind.Remember = &alarmCounter{counter: &h.actor}, false
	}
	spec := h.kind.Host()
	_, err = h.node.Spawn(spec.Name, spec.Options, spec.Child)
	if err != nil {
		return err
	}
	h.plain, err = h.node.Spawn("", gen.ProcessOptions{}, &h.actor)
	if err != nil {
		return err
	}
	_, err = paxoskv.Put(ctx, plainKey(h.node.Name()), h.plain.Self(), paxoskv.TiedToPID(h.plain.Self()))
	return err
}

func (h *entityHost) call(ctx context.Context, number int, request etf.Atom) error {
	return h.kind.Call(ctx, h.node, entityID(number), request, nil)
}

func (h *entityHost) callEach(ctx context.Context, ids idRange, request etf.Atom) error {
	const clients = 256
	ctx, cancel := context.WithTimeout(ctx, 5*patience)
	defer cancel()
	var calls errgroup.Group
	for c := range clients {
		calls.Go(func() (err error) {
			for number := ids.From + c; number < ids.To && err == nil; number += clients {
				err = h.call(ctx, number, request)
			}
			return err
		})
	}
	return calls.Wait()
}

// deployCallers is the number of clients on each running node during a rolling deploy.
const deployCallers = 8

func (h *entityHost) startCallers(ctx context.Context, ids idRange) {
	var callers sync.WaitGroup
	var over atomic.Bool
	var mu sync.Mutex
	times, failed := make(histogram), 0
	for range deployCallers {
		callers.Go(func() {
			for first := true; first || !over.Load(); first = false {
				began := time.Now()
				err := h.call(ctx, ids.From+rand.N(ids.To-ids.From), incrementRequest)
				took := time.Since(began)
				mu.Lock()
				if err == nil {
					times.add(took, 1)
				} else {
					failed++
					log.Print(err)
				}
				mu.Unlock()
			}
		})
	}
	h.stopCallers = func() (histogram, int) {
		over.Store(true)
		callers.Wait()
		return times, failed
	}
}

// The timed operations, besides callByPID.
const (
	callByID  = "call by id"
	saveState = "save"
	swapValue = "swap"
)

// time repeats an operation in the callback of an actor, and returns its latencies.
func (h *entityHost) time(ctx context.Context, name string, long time.Duration) (histogram, error) {
	operation, err := h.prepare(ctx, name)
	if err != nil {
		return nil, err
	}
	times, done := make(histogram), make(chan error, 1)
	h.actor.jobs <- func(p *gen.ServerProcess) {
		var err error
		for until := time.Now().Add(long); err == nil && (len(times) == 0 || time.Now().Before(until)); {
			began := time.Now()
			err = operation(p)
			times.add(time.Since(began), 1)
		}
		done <- err
	}
	if name == saveState || name == swapValue {
		err = h.castToLocalEntity(ctx)
	} else {
		err = h.plain.Send(h.plain.Self(), etf.Tuple{etf.Atom("$gen_cast"), readRequest})
	}
	if err != nil {
		return nil, err
	}
	return times, <-done
}

func (h *entityHost) castToLocalEntity(ctx context.Context) error {
	id, _, err := h.find(ctx, true)
	if err != nil {
		return err
	}
	return h.kind.Cast(ctx, h.node, id, readRequest)
}

// prepare returns a timed operation. Both calls go to the same node, and a swap writes a value like
// a record.
func (h *entityHost) prepare(ctx context.Context, name string) (func(*gen.ServerProcess) error, error) {
	id, instance, err := h.find(ctx, false)
	if err != nil {
		return nil, err
	}
	switch name {
	case callByID:
		var value int64
		return func(p *gen.ServerProcess) error { return h.kind.Call(ctx, p, id, readRequest, &value) }, nil
	case callByPID:
		pid, err := paxoskv.As[etf.Pid](paxoskv.Get(ctx, plainKey(string(instance.Node))))
		return func(p *gen.ServerProcess) error {
			_, err := p.Call(pid, readRequest)
			return err
		}, err
	case saveState:
		return func(p *gen.ServerProcess) error { return entity.Save(p, *p.State.(*int64)) }, nil
	}
	value := etf.Tuple{etf.Tuple{instance, time.Now().UnixMicro()}, 1}
	e, err := paxoskv.Put(ctx, "swapped", value, paxoskv.Mutable())
	return func(*gen.ServerProcess) (err error) {
		e, err = paxoskv.Default().Swap(ctx, e, value)
		return err
	}, err
}

// find returns the first entity that runs on this node, or on another one.
func (h *entityHost) find(ctx context.Context, local bool) (id string, instance etf.Pid, err error) {
	for number := range warmEntities {
		id = entityID(number)
		instance, err = h.kind.Start(ctx, h.node, id)
		if err != nil || (instance.Node == h.plain.Self().Node) == local {
			return id, instance, err
		}
	}
	return "", instance, errors.New("the entities are not spread over the nodes")
}
