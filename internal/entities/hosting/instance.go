package hosting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
)

// Instance is one run of an entity. This file has its start and its end.
type Instance struct {
	host   *Host
	entity *hostedEntity
	record *fenced.Record
	token  uint64
	loaded loadedTypes
	// typed is nil unless the kind is an entity.Type.
	typed *typedInstance
	// pid is that of the process. It is set before Init.
	pid etf.Pid
	// ctx is the parent of the process's context, and has the Instance as a value.
	ctx  context.Context
	kill context.CancelFunc
	// tree has the processes below the instance, once hasSpawned is set.
	tree       ergoext.Tree
	hasSpawned atomic.Bool
	// isFailureLogged is set once the log has the cause of the instance's end.
	isFailureLogged atomic.Bool
	// panicText describes the last panic of a callback, which the exit reason does not.
	panicText atomic.Pointer[string]
	// saves counts the saves that have taken effect, or may have.
	saves atomic.Uint64
	// span is that of the running callback, or nil.
	span atomic.Pointer[tracing.RequestSpan]

	// The host's mutex protects the following fields.

	// hasStarted is set after a successful init.
	hasStarted bool
	// process is set from then on, but see worker.go. over is set when its loop has returned, or
	// the instance has ended; ergo then clears the process without a lock.
	process gen.Process
	over    bool
	// stopping is set by stop, hurried by hurry, and isInterrupted by interrupt.
	stopping, hurried, isInterrupted bool
	callback                         callback
	// killAt is when killTimer interrupts that callback, or zero.
	killAt    time.Time
	killTimer *time.Timer
	// timers are stopped at the end of the instance.
	timers []*time.Timer
	delivery
	confirmation
	waker
	alarmWait
}

// instanceKey is the key of the Instance in a context.
type instanceKey struct{}

// InstanceOf returns the instance that p is, or below which it runs. It returns nil for any other
// process.
func InstanceOf(p gen.Process) *Instance {
	if server, ok := p.(*gen.ServerProcess); ok {
		if lazy, isLazy := server.Process.(*lazyProcess); isLazy {
			return lazy.server.instance // Context would start it
		}
	}
	in, _ := p.Context().Value(instanceKey{}).(*Instance)
	return in
}

// SenderOf returns the instance to which the context or the Local of a request belongs, or nil.
func SenderOf(ctx context.Context, on Local) *Instance {
	if in, ok := ctx.Value(instanceKey{}).(*Instance); ok {
		return in
	}
	if p, ok := on.(gen.Process); ok {
		return InstanceOf(p)
	}
	return nil
}

func newInstance(e *hostedEntity) *Instance {
	m := e.mandate
	in := &Instance{host: m.host, entity: e, record: e.record, token: m.owner.Token}
	if !m.host.singleton {
		in.token = e.record.Token()
	}
	in.inbox.load, in.skipped.load = &m.host.waiting, &m.host.waiting
	for e.casts.len() > 0 {
		in.queueCast(e.casts.pop())
	}
	ctx := context.WithValue(m.running, instanceKey{}, in)
	if !m.host.singleton {
		ctx = ergoext.WithNotifier(ctx, in.notify)
	}
	in.ctx, in.kill = context.WithCancel(ctx)
	if m.host.code != nil {
		in.typed = newTypedInstance(in)
	}
	in.beginCallback(initMethod, time.Now())
	return in
}

// start waits for the init of the instance. It runs in its own goroutine.
func (in *Instance) start() {
	h := in.host
	var b *behavior
	var err error
	if in.typed != nil {
		err = in.typed.init()
	} else {
		b, err = in.spawn()
	}
	h.mu.Lock()
	defer h.unlock()
	switch {
	case in.entity.instance != in: // abandoned
	case errors.Is(err, ErrIgnore):
		in.end(lifecycle.Ignored, err.Error())
	case err != nil:
		in.end(lifecycle.StartFailed, err.Error())
	default:
		if in.typed != nil {
			context.AfterFunc(in.ctx, in.onKilled)
		} else {
			in.adoptProcess(b)
		}
		in.onStarted()
	}
}

// adoptProcess makes the instance end with a process that has started.
func (in *Instance) adoptProcess(b *behavior) {
	in.process = b.process
	go in.awaitExit(b)
}

func (in *Instance) onStarted() {
	if in.callback.method == initMethod { // a message of Init to its process may have begun
		in.endCallback()
	}
	in.hasStarted, in.lastUse = true, time.Now()
	in.begunAt = in.lastUse // it may have the backlog of its predecessor
	in.host.stats.Starts.Add(1)
	in.host.stats.Running.Add(1)
	in.entity.step(lifecycle.Started)
	in.arm()
	if in.stopping {
		in.signalStop()
	}
}

// spawn returns when the process has started, or has failed to and is gone.
func (in *Instance) spawn() (_ *behavior, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("cannot build the instance's specification: %w", in.logPanic(startFailedMessage, r))
		}
	}()
	h := in.host
	spec := h.child(in)
	spec.Options.Context, spec.Options.GroupLeader = in.tree.Context(in.ctx), h.groupLeader
	b := newBehavior(spec.Child, in)
	_, err = h.front.Spawn(spec.Name, spec.Options, b.disguised(), spec.Args...)
	if err != nil {
		return nil, err
	}
	err = b.awaitStart()
	if err != nil {
		in.awaitGone(b)
	}
	return b, err
}

// awaitGone waits for Terminate, for the local name of a singleton, and for the instance's tree.
func (in *Instance) awaitGone(b *behavior) {
	<-b.exited
	if in.host.singleton {
		ergoext.AwaitGone(b.process)
	}
	in.stopDescendants()
}

// awaitExit runs in its own goroutine, and ends the instance when its processes are gone.
func (in *Instance) awaitExit(b *behavior) {
	h := in.host
	in.awaitGone(b)
	in.awaitConfirmed()
	h.mu.Lock()
	defer h.unlock()
	in.onExit(b.reason)
}

// onExit ends an instance whose last callback has returned. It is called with the mutex held.
func (in *Instance) onExit(reason string) {
	switch err := in.record.Failure(); {
	case in.entity.instance != in: // abandoned
	case err != nil:
		in.end(lifecycle.Crashed, err.Error())
	case reason == "normal":
		in.end(lifecycle.Exited, reason)
	default:
		in.end(lifecycle.Crashed, cmp.Or(reason, "unknown"))
	}
}

// stop makes the instance exit when it has finished its requests. That of an entity has no
// deadline, because ergo cannot interrupt a callback, which would overlap the successor. Like the
// following methods, stop is called with the mutex held.
func (in *Instance) stop() {
	if in.stopping {
		return
	}
	h := in.host
	in.stopping = true
	in.returnCalls()
	if h.singleton {
		in.after(lossTimeout, in.kill) // it may trap exits and ignore the signal; Terminate still runs
		in.abandonAfter(h.Shutdown)
	} else {
		in.after(h.Shutdown, in.logSlowStop)
	}
	if in.hasStarted {
		in.signalStop()
	}
}

// logSlowStop logs an instance that blocks its entity. A drain logs such instances together.
func (in *Instance) logSlowStop() {
	if h := in.host; h.active.Err() == nil {
		h.log().Warn("instance is slow to stop, and the entity's requests wait for it",
			append(in.entity.logID(), "after", h.Shutdown, "hint", "check its callbacks and Terminate")...)
	}
}

// abort is stop after the loss of the host key. A singleton has the shutdown time, because its
// successor on this node may need its local name.
func (in *Instance) abort() {
	go in.collectDescendants() // a blocked instance is killed together with the parents in its tree
	in.stop()
	in.after(lossTimeout/4, in.hurry)
	if !in.host.singleton {
		in.abandonAfter(lossTimeout)
	}
}

// hurry makes a stopping instance exit without finishing its requests.
func (in *Instance) hurry() {
	in.hurried = true
	in.wake()
}

// signalStop makes the process exit with the reason shutdown.
func (in *Instance) signalStop() {
	h := in.host
	if !h.singleton {
		in.wake()
		return
	}
	go func() {
		in.collectDescendants()
		h.mu.Lock()
		defer h.unlock()
		if !in.over {
			_ = in.process.Exit("shutdown") // if it fails, the instance is killed
		}
	}()
}

// after calls f with the mutex held, unless the instance has ended by then.
func (in *Instance) after(delay time.Duration, f func()) *time.Timer {
	timer := time.AfterFunc(delay, func() {
		in.host.mu.Lock()
		defer in.host.unlock()
		if in.entity.instance == in {
			f()
		}
	})
	in.timers = append(in.timers, timer)
	return timer
}

// resetTimer is after for a timer that is used repeatedly, always with the same f.
func (in *Instance) resetTimer(timer **time.Timer, delay time.Duration, f func(*Instance)) {
	if *timer == nil {
		*timer = in.after(delay, func() { f(in) })
	} else {
		(*timer).Reset(delay)
	}
}

// abandonAfter ends an instance whose callback has not returned in time. ergo cannot interrupt the
// callback, but its saves fail.
func (in *Instance) abandonAfter(limit time.Duration) {
	h := in.host
	in.after(limit, func() {
		h.log().Warn("instance did not stop in time, and loses its unsaved state", append(in.entity.logID(), "limit", limit)...)
		in.end(lifecycle.Crashed, "kill")
	})
}

// end separates the instance from its hosted entity.
func (in *Instance) end(event lifecycle.Event, reason string) {
	e := in.entity
	in.record.Fence(errEnded)
	in.kill()
	for _, timer := range in.timers {
		timer.Stop()
	}
	if in.hasStarted {
		in.host.stats.Running.Add(-1)
	}
	in.over = true
	e.lacksRoom = fenced.IsFull(in.record.Failure())
	in.noteFailedAlarm(reason)
	in.settle()
	in.endCallback()
	e.instance = nil
	if !in.isFailureLogged.Load() {
		e.logEnd(event, reason)
	}
	keepsBackoff := e.lacksRoom && in.firing.IsSet() // see alarmDelay
	e.end(event, reason)
	if e.waiting.len() > 0 || keepsBackoff {
		e.step(lifecycle.Requested)
	}
}
