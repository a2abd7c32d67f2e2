package actors

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/cleanstop"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// strategy allows ten restarts in ten seconds: in ergo, an intensity of N allows N-1 restarts.
var strategy = gen.SupervisorStrategy{
	Type:      gen.SupervisorStrategyOneForOne,
	Intensity: 11,
	Period:    10,
	Restart:   gen.SupervisorStrategyRestartPermanent,
}

// supervisor is a one-for-one supervisor with its own process loop. ergo's loop discards the
// requests of Erlang nodes, does not wait for its children to exit, and hangs its spawner if the
// name of a child is taken.
type supervisor struct {
	gen.Supervisor
	// plan returns what to supervise, given the arguments of the start.
	plan func(args ...etf.Term) plan
	// refusedAt is when a dynamic start was last refused, in Unix nanoseconds.
	refusedAt atomic.Int64
}

// plan describes one start of a supervisor.
type plan struct {
	description string
	children    []gen.SupervisorChildSpec
	// err, if set, is why the supervisor must not start.
	err error
	// dynamic reports that the plan comes from the arguments of the start.
	dynamic bool
	// name is a name under which the supervisor registers, or "". If it is taken, the start fails
	// only if needsName is set.
	name      string
	needsName bool
	// runsStore reports that the store cannot run without the children.
	runsStore bool
	// onStart, if set, is called before the children start. Its result is called after they have
	// exited.
	onStart func(*bucket.Store) (onExit func(orderly bool))
}

// Init returns the specification.
func (s *supervisor) Init(args ...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{Strategy: strategy, Children: s.plan(args...).children}, nil
}

// refusal is the state of a supervisor that must not start.
type refusal struct {
	reason string
	delay  time.Duration
}

// refusalInterval is the least time between the exits of refused dynamic starts. ergo's
// simple_one_for_one supervisor ignores its restart intensity, and would restart such a child in a
// busy loop.
const refusalInterval = time.Second

// ProcessInit rejects invalid options and children that are already running. Without a parent it
// returns the error. A parent supervisor would hang on an error, so under a parent it logs the
// error and exits in ProcessLoop.
func (s *supervisor) ProcessInit(p gen.Process, args ...etf.Term) (gen.ProcessState, error) {
	p.SetTrapExit(true)
	r := &run{plan: s.plan(args...), p: p, supervised: ergoext.IsSupervisor(p.Parent())}
	reason, err := r.prepare()
	if err == nil {
		return gen.ProcessState{Process: p, State: r}, nil
	}
	if p.Parent() == nil {
		return gen.ProcessState{}, err
	}
	if r.store != nil {
		r.store.Driver.Logger().Error(err.Error())
	}
	refused := refusal{reason: reason}
	if now := time.Now().UnixNano(); r.dynamic && now-s.refusedAt.Swap(now) < int64(2*refusalInterval) {
		refused.delay = refusalInterval
	}
	return gen.ProcessState{Process: p, State: refused}, nil
}

// ProcessLoop runs the supervisor, or exits if ProcessInit rejected the start.
func (s *supervisor) ProcessLoop(ps gen.ProcessState, started chan<- bool) (reason string) {
	defer ergoext.Ending(ps)
	ergoext.LinkAbove(ps)
	if refused, ok := ps.State.(refusal); ok {
		started <- true
		select {
		case <-time.After(refused.delay):
		case <-ps.Context().Done():
		}
		return refused.reason
	}
	r := ps.State.(*run)
	reason = r.startChildren()
	started <- true
	for reason == "" {
		reason = r.handleNext()
	}
	return r.terminate(reason)
}

// run is the state of a running supervisor.
type run struct {
	plan
	p gen.Process
	// supervised reports that the parent is a supervisor, which may restart this one. An
	// application does not.
	supervised bool

	store *bucket.Store
	// storeMade is closed when a store is created, which may replace store.
	storeMade <-chan struct{}
	// registered is the supervisor's additional name, or nil.
	registered *ergoext.OptionalName
	// onExit is the result of onStart.
	onExit func(orderly bool)
	// running are the latest processes of the children. exited is signaled when one of them exits.
	running  []gen.Process
	exited   chan struct{}
	restarts []time.Time
}

// prepare finds the store and takes the supervisor's name. After an error it also returns the exit
// reason.
func (r *run) prepare() (reason string, err error) {
	r.storeMade, r.exited = bucket.Made(), make(chan struct{}, 1)
	r.store, err = bucket.OfProcess(r.p)
	if err != nil {
		return err.Error(), err
	}
	if err := r.check(); err != nil {
		return err.Error(), err
	}
	for _, c := range r.children {
		// The previous supervisor's children may not have released their names yet.
		if old := ergoext.AwaitName(r.p, c.Name); old != nil {
			return "already_started", fmt.Errorf("%s on node %s: %w as %s", r.description, r.p.NodeName(), status.ErrAlreadyStarted, old.Self())
		}
	}
	if err := r.takeName(); err != nil {
		return "already_started", err
	}
	if r.runsStore {
		r.store, _ = bucket.ReplaceStopped(r.p) // it fails only if OfProcess does
		r.store.MarkClusterService()
	}
	return "", nil
}

// check returns why the supervisor must not start. A store that lacks this supervisor fails, so
// that its calls return the cause.
func (r *run) check() error {
	if !r.runsStore {
		return r.err
	}
	err := cmp.Or(r.err, checkCookie(r.p))
	if err != nil && r.store.LacksClusterService() {
		r.store.Driver.Fail(err)
	}
	return err
}

// handleNext waits for one event and handles it. Like the other methods of run that return a
// reason, it returns the supervisor's exit reason, or "" to continue.
func (r *run) handleNext() (reason string) {
	from := r.p.ProcessChannels()
	var storeEnded <-chan struct{}
	if r.runsStore && !r.store.Driver.OwnsNode() { // a node that stops anyway reports the cause until then
		storeEnded = r.store.Driver.Ended()
	}
	select {
	case x := <-from.GracefulExit:
		if x.From == r.p.Self() { // as in ergo, the exits of linked processes are ignored
			return x.Reason
		}
	case <-r.p.Context().Done():
		return killReason(r.p)
	case <-r.exited:
		return r.restartChildren()
	case <-storeEnded:
		return "store_stopped"
	case <-r.storeMade:
		return r.followStore()
	case d := <-from.Direct:
		serveDirect(r.p, r.running, d)
	case m := <-from.Mailbox:
		return ergoext.ServeSupervisor(r.p, strategy, func() []gen.Process { return r.running }, m.Message)
	}
	return ""
}

// killReason returns the exit reason after the context of the supervisor p was canceled. A parent
// that shuts down sends an exit signal and cancels the context right after it.
func killReason(p gen.Process) string {
	for signals := p.ProcessChannels().GracefulExit; len(signals) > 0; {
		if x := <-signals; x.From == p.Self() {
			return x.Reason
		}
	}
	return "kill"
}

// serveDirect implements gen.Process.Children for the supervisor p.
func serveDirect(p gen.Process, children []gen.Process, d gen.ProcessDirectMessage) {
	var pids []etf.Pid
	err := lib.ErrUnsupportedRequest
	if _, ok := d.Message.(gen.MessageDirectChildren); ok {
		for _, child := range children {
			pids = append(pids, child.Self())
		}
		err = nil
	}
	_ = p.PutSyncReply(d.Ref, pids, err) // fails if the caller has stopped waiting
}

// optionsBelow returns the options of a child that exits with the supervisor p.
func optionsBelow(p gen.Process, o gen.ProcessOptions) gen.ProcessOptions {
	o.Context, o.GroupLeader = p.Context(), p
	if leader := p.GroupLeader(); leader != nil {
		o.GroupLeader = leader
	}
	return o
}

func (r *run) startChildren() (reason string) {
	if r.onStart != nil {
		r.onExit = r.onStart(r.store)
	}
	for _, c := range r.children {
		child, err := r.spawn(c)
		if err != nil {
			return err.Error()
		}
		r.running = append(r.running, child)
	}
	return ""
}

// spawn starts a child that exits with the supervisor. It watches the child's context, because ergo
// loses the exit of a process that is just being linked.
func (r *run) spawn(c gen.SupervisorChildSpec) (gen.Process, error) {
	child, err := r.p.Spawn(c.Name, optionsBelow(r.p, c.Options), c.Child, c.Args...)
	if err != nil {
		return nil, fmt.Errorf("cannot start %s: %w", c.Name, err)
	}
	context.AfterFunc(child.Context(), func() {
		select {
		case r.exited <- struct{}{}:
		default:
		}
	})
	return child, nil
}

// restartChildren restarts the children that have exited.
func (r *run) restartChildren() (reason string) {
	for i, old := range r.running {
		if old.IsAlive() {
			continue
		}
		ergoext.AwaitExit(old)
		if r.p.Context().Err() != nil {
			return killReason(r.p)
		}
		expired := func(t time.Time) bool { return time.Since(t) > time.Duration(strategy.Period)*time.Second }
		r.restarts = append(slices.DeleteFunc(r.restarts, expired), time.Now())
		if len(r.restarts) >= int(strategy.Intensity) {
			return "reached_max_restart_intensity"
		}
		child, err := r.spawn(r.children[i])
		if err != nil {
			return err.Error()
		}
		r.running[i] = child
	}
	return ""
}

// followStore restarts the children if the node has a new store, which it has after the cluster
// service was stopped and started again.
func (r *run) followStore() (reason string) {
	r.storeMade = bucket.Made()
	current, err := bucket.OfProcess(r.p)
	if err != nil || current == r.store || current.Driver.IsStopped() {
		return ""
	}
	r.stopChildren("shutdown", false)
	r.store = current
	return r.startChildren()
}

// stopChildren stops the children, the last one first, and waits for each.
func (r *run) stopChildren(reason string, orderly bool) {
	for _, child := range slices.Backward(r.running) {
		ergoext.While(child, func() {
			if child.Exit(reason) != nil {
				child.Kill()
			}
		})
		ergoext.AwaitExit(child)
	}
	r.running = nil
	if r.onExit != nil {
		r.onExit(orderly)
	}
}

// isOrderly reports whether an exit reason is that of a requested stop.
func isOrderly(reason string) bool { return reason == "normal" || reason == "shutdown" }

// terminate stops the children, and the store if it cannot continue without them. It returns the
// exit reason, which differs from the given one if the stop of the store fails.
func (r *run) terminate(reason string) string {
	orderly := isOrderly(reason)
	if orderly && r.runsStore && !r.supervised && r.p.IsAlive() {
		cleanstop.Prepare(r.store)
	}
	r.stopChildren(reason, orderly)
	cause := fmt.Errorf("the supervisor of the %s exited with the reason %s", r.description, reason)
	switch {
	case r.supervised || r.store.Driver.IsStopped():
	case orderly && r.runsStore:
		r.store.Driver.Shutdown(cause)
		reason = stopReason(r.store, reason)
	case orderly:
	case r.runsStore || r.store.Driver.OwnsNode():
		r.store.Driver.Fail(cause)
	default:
		r.store.Driver.Logger().Error("a bucket has stopped; start it again, or run it under a supervisor", "err", cause)
	}
	if r.registered != nil {
		r.registered.Release(reason)
	}
	return reason
}
