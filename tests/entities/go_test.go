package entities

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

const ok = etf.Atom("ok")

// goDriver is an ergo node with a store.
type goDriver struct {
	t    *testing.T
	node node.Node
	// cluster and index identify a node of package paxoskvtest, which partition and kill need.
	cluster *paxoskvtest.Cluster
	index   int
	log     *spawn.Logs
	actor   *counter
	// supervisors has a gen.Process for each name.
	supervisors sync.Map
}

func newGoDriver(t *testing.T, n node.Node) *goDriver {
	actor := &counter{over: t.Context(), on: make(map[place]bool), passed: make(map[place]int),
		fired: make(map[string][]int64)}
	return &goDriver{t: t, node: n, actor: actor}
}

func (g *goDriver) name() string { return g.node.Name() }

func (g *goDriver) host(kind string, o options) {
	k := entity.Kind{Name: kind, Idle: o.idle, Remember: o.remember, Shutdown: o.shutdown, Deadline: o.deadline, Version: o.version}
	g.supervise(kind, g.childSpec(k, o))
}

func (g *goDriver) childSpec(k entity.Kind, o options) gen.SupervisorChildSpec {
	switch {
	case o.routeOnly:
	case o.actor == ledger:
		return g.actor.hostLedger(k, o)
	case o.actor == adder:
		return hostAdder(k, o)
	case o.alarms:
		k.Actor = &alarmCounter{g.actor}
	default:
		k.Actor = g.actor
	}
	return k.Host()
}

func (g *goDriver) standBy(name string) {
	g.supervise(name, sup.Singleton(etf.Atom(name), func(uint64) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Child: g.actor, Args: []etf.Term{name}}
	}))
}

func (g *goDriver) supervise(name string, child gen.SupervisorChildSpec) {
	apptest.WaitNameFree(g.t, g.node, name)
	p, err := g.node.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(child))
	require.NoError(g.t, err)
	g.supervisors.Store(name, p)
}

func (g *goDriver) supervisor(name string) gen.Process {
	p, _ := g.supervisors.Load(name)
	return p.(gen.Process)
}

func (g *goDriver) stop(name string) { require.NoError(g.t, g.supervisor(name).Exit("shutdown")) }

func (g *goDriver) hasStopped(name string) bool {
	return !g.supervisor(name).IsAlive() && g.node.ProcessByName(name) == nil
}

func (g *goDriver) hasLoggedLoss(kind string, casts int) bool {
	return regexp.MustCompile(fmt.Sprintf(`casts are lost.* kind=%s .*casts=%d `, kind, casts)).MatchString(g.log.String())
}

func (g *goDriver) hasLogged(pattern string) bool {
	return regexp.MustCompile(pattern).MatchString(g.log.String())
}

func (g *goDriver) hosts(kind string) int { return len(entity.Kind{Name: kind}.Hosts(g.node)) }

func (g *goDriver) running(kind string) int {
	instances, err := g.node.ProcessByName(kind).Children()
	require.NoError(g.t, err)
	return len(instances)
}

func (g *goDriver) store() *paxoskv.Store {
	kv, err := paxoskv.Of(g.node)
	require.NoError(g.t, err)
	return kv
}

func (g *goDriver) list(kind string) (ids []string) {
	for id, err := range (entity.Kind{Name: kind}).List(apptest.Context(g.t), g.store()) {
		require.NoError(g.t, err)
		ids = append(ids, id)
	}
	return ids
}

func (g *goDriver) send(r request) func() (string, int) {
	message, err := term.Parse(r.message)
	require.NoError(g.t, err)
	if message == etf.Atom("huge") {
		message = make([]byte, 65<<20)
	}
	var result string
	var count int
	done := make(chan struct{})
	go func() {
		defer close(done)
		for more := true; more; time.Sleep(r.pause) {
			result = g.do(r, message)
			count++
			more = count < r.limit && !strings.HasPrefix(result, "{error,") && !g.actor.isOn(place{enough, r.id})
		}
	}()
	return func() (string, int) {
		expect.Receive(g.t, "the result of "+r.message, done)
		return result, count
	}
}

func (g *goDriver) do(r request, message etf.Term) string {
	ctx, cancel := context.WithTimeout(g.t.Context(), r.timeout)
	defer cancel()
	kind, host := entity.Kind{Name: r.kind}, gen.ProcessID{Name: r.kind, Node: r.id}
	switch r.op {
	case opCall:
		var reply any
		err := kind.Call(ctx, g.node, r.id, message, &reply)
		return format(etf.Tuple{ok, reply}, err)
	case opOnce:
		return g.once(ctx, r, message.(etf.Tuple)[1])
	case opNotify:
		_, err := hosting.Find(g.node, r.kind).Do(ctx, hosting.Request{Op: hosting.Mail, ID: r.id, Payload: message.([]byte)})
		return format(etf.Tuple{ok, ok}, err)
	case opCause:
		return fmt.Sprint(kind.Call(ctx, g.node, r.id, message, nil))
	case opCast:
		return format(ok, kind.Cast(ctx, g.node, r.id, message))
	case opStart:
		pid, err := kind.Start(ctx, g.node, r.id)
		return format(etf.Tuple{ok, pid}, err)
	case opDelete:
		return format(ok, kind.Delete(ctx, g.node, r.id))
	case opForceDelete:
		return format(ok, kind.ForceDelete(ctx, g.node, r.id))
	case opStop:
		return format(ok, entitytest.Stop(ctx, g.node, kind, r.id))
	case opFire:
		return format(ok, entitytest.FireAlarm(ctx, g.node, kind, r.id))
	case opPlainCall:
		return format(g.inProcess(func(p *gen.ServerProcess) (etf.Term, error) {
			return p.CallWithTimeout(host, message, int(r.timeout.Seconds()))
		}))
	case opPlainCast:
		return format(g.inProcess(func(p *gen.ServerProcess) (etf.Term, error) { return ok, p.Cast(host, message) }))
	}
	result, err := g.askSingleton(ctx, r, message)
	if err != nil {
		return "{error,failed}"
	}
	return format(result, nil)
}

// once returns the error of a handler in the form of its reply, as Erlang gets it.
func (g *goDriver) once(ctx context.Context, r request, argument etf.Term) string {
	var a action
	encoded, err := term.Encode(argument)
	if err = cmp.Or(err, statemerge.Elixir.Decode(encoded, &a)); err != nil {
		return format(nil, err)
	}
	var reply any
	if r.key.ID == "" {
		reply, err = actOf(r.kind).Once(ctx, g.node, r.id, a)
	} else {
		reply, err = actOf(r.kind).OnceAs(ctx, g.node, r.id, a, r.key)
	}
	switch {
	case errors.Is(err, errDeclined):
		return declined
	case errors.Is(err, entity.ErrUnknownRequest):
		return unknownRequest
	case errors.Is(err, entity.ErrFailed):
		_, text, _ := strings.Cut(err.Error(), ": "+entity.ErrFailed.Error()+": ")
		return fmt.Sprintf("{ok,{error,{failed,<<%q>>}}}", text)
	case errors.Is(err, entity.ErrExpired): // it is indeterminate too
		return expired
	}
	return format(etf.Tuple{ok, etf.Tuple{ok, reply}}, err)
}

func (g *goDriver) askSingleton(ctx context.Context, r request, message etf.Term) (etf.Term, error) {
	kv, err := paxoskv.Of(g.node)
	if err != nil {
		return nil, err
	}
	pid, err := kv.WhereisSingleton(ctx, etf.Atom(r.kind))
	if err != nil {
		return nil, err
	}
	return g.inProcess(func(p *gen.ServerProcess) (etf.Term, error) {
		if r.op == opSingletonCast {
			return ok, p.Cast(pid, message)
		}
		reply, err := p.Call(pid, message)
		return etf.Tuple{ok, reply}, err
	})
}

// inProcess runs f in a new process.
func (g *goDriver) inProcess(f func(*gen.ServerProcess) (etf.Term, error)) (result etf.Term, err error) {
	apptest.Spawn(g.t, g.node).Do(g.t, func(p *gen.ServerProcess) (etf.Term, error) {
		result, err = f(p)
		return nil, nil
	})
	return result, err
}

// reasons has the Go error of each reason in docs/reference/entities.md that has no details.
var reasons = map[string]error{"unavailable": entity.ErrUnavailable, "ignore": entity.ErrIgnore, "busy": paxoskv.ErrBusy,
	"too_large": paxoskv.ErrTooLarge, "indeterminate": paxoskv.ErrIndeterminate, "not_started": paxoskv.ErrClosed,
	"no_alarm": entitytest.ErrNoAlarm, "failed": entity.ErrFailed, "full": paxoskv.ErrFull, "not_repeatable": entity.ErrNotRepeatable,
	"key_reused": entity.ErrKeyReused}

// format returns a result as the Erlang client would.
func format(result any, err error) string {
	if err == nil {
		return term.Format(result)
	}
	for reason, target := range reasons {
		if errors.Is(err, target) {
			return "{error," + reason + "}"
		}
	}
	if errors.Is(err, entity.ErrStartFailed) {
		_, text, _ := strings.Cut(err.Error(), entity.ErrStartFailed.Error()+": ")
		return fmt.Sprintf("{error,{start_failed,<<%q>>}}", text)
	}
	return fmt.Sprintf("{error,%q}", err)
}

func (g *goDriver) set(p point, id string, on bool) {
	g.actor.mu.Lock()
	defer g.actor.mu.Unlock()
	g.actor.on[place{p, id}] = on
}

func (g *goDriver) passes(p point, id string) int {
	g.actor.mu.Lock()
	defer g.actor.mu.Unlock()
	return g.actor.passed[place{p, id}]
}

func (g *goDriver) firings(id string) []int64 {
	g.actor.mu.Lock()
	defer g.actor.mu.Unlock()
	return slices.Clone(g.actor.fired[id])
}

func (g *goDriver) partition() func() {
	g.cluster.Partition(g.index)
	return g.cluster.Heal
}

func (g *goDriver) kill() { g.cluster.Stop(g.index) }
