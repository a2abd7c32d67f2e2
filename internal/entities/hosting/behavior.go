package hosting

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// behavior wraps that of an instance, to work around ergo. ergo does not report when Terminate has
// returned, never removes a process whose Init has failed, and blocks the spawner forever if a
// supervisor cannot start a child.
type behavior struct {
	inner    gen.ProcessBehavior
	instance *Instance
	// process and initErr are set before Spawn returns.
	process gen.Process
	initErr error
	// started receives the signal of the inner loop.
	started chan bool
	// exited is closed when that loop has returned, with reason.
	exited chan struct{}
	reason string
}

func newBehavior(inner gen.ProcessBehavior, in *Instance) *behavior {
	return &behavior{inner: inner, instance: in, started: make(chan bool, 1), exited: make(chan struct{})}
}

// supervisorBehavior is the behavior of a supervisor, which other processes still recognize as one.
type supervisorBehavior struct{ *behavior }

func (b supervisorBehavior) Init(args ...etf.Term) (gen.SupervisorSpec, error) {
	return b.inner.(gen.SupervisorBehavior).Init(args...)
}

// disguised returns the behavior to spawn.
func (b *behavior) disguised() gen.ProcessBehavior {
	if _, supervises := b.inner.(gen.SupervisorBehavior); supervises {
		return supervisorBehavior{b}
	}
	return b
}

// ProcessInit always succeeds. After a failure, the process exits as soon as it has started.
func (b *behavior) ProcessInit(p gen.Process, args ...etf.Term) (state gen.ProcessState, _ error) {
	defer func() {
		if r := recover(); r != nil {
			b.initErr = b.instance.logPanic(startFailedMessage, r)
		}
	}()
	b.process = p
	b.instance.pid = p.Self()
	b.instance.tree.SetRoot(p)
	state, b.initErr = b.inner.ProcessInit(&selfView{Process: p, behavior: b.inner, instance: b.instance}, args...)
	if b.initErr != nil && !errors.Is(b.initErr, ErrIgnore) {
		_ = b.initErr.Error() // it may panic, as for a nil pointer, and later callers do not recover
		b.instance.logError(startFailedMessage, b.initErr)
	}
	return state, nil
}

func (b *behavior) ProcessLoop(state gen.ProcessState, started chan<- bool) (reason string) {
	h := b.instance.host
	defer func() {
		b.reason = reason
		if r := recover(); r != nil {
			reason, b.reason = "panic", b.instance.logPanic(failedMessage, r).Error()
		} else if text := b.instance.panicText.Load(); text != nil && reason == errPanic.Error() {
			b.reason = *text
		}
		b.instance.collectDescendants()
		h.mu.Lock()
		defer h.unlock()
		b.instance.over = true
		close(b.exited)
	}()
	started <- true
	if b.initErr != nil {
		return "normal"
	}
	return b.inner.ProcessLoop(state, b.started)
}

// awaitStart waits until the inner loop has started, and otherwise returns why it has not.
func (b *behavior) awaitStart() error {
	select {
	case <-b.started:
		return nil
	case <-b.exited:
	}
	switch {
	case b.initErr != nil:
		return b.initErr
	case len(b.started) > 0:
		return nil
	}
	return fmt.Errorf("exited during its start: %s", b.reason)
}

// selfView is the process of an instance as its own callbacks get it.
type selfView struct {
	gen.Process
	behavior gen.ProcessBehavior
	instance *Instance
	// isLogging is set once gen.Server has a loggingServer.
	isLogging atomic.Bool
}

// Behavior returns the user's behavior instead of its wrapper. Only gen.Server gets a
// loggingServer, when it looks up its callbacks; a user's ProcessInit may assert its own type.
func (p *selfView) Behavior() gen.ProcessBehavior {
	if p.Process.Behavior() == nil {
		return nil
	}
	if callbacks, ok := p.behavior.(gen.ServerBehavior); ok && !p.isLogging.Load() && ergoext.IsCalledByServerInit() {
		p.isLogging.Store(true)
		if p.instance.host.singleton { // the server of an entity does that itself
			callbacks = ergoext.StopOnce(callbacks)
		}
		return loggingServer{callbacks, p.instance}
	}
	return p.behavior
}

// Send discards the messages of an instance whose save has failed. It passes a reply to the host
// directly, so that the reply precedes the instance's exit.
func (p *selfView) Send(to any, message etf.Term) error {
	h := p.instance.host
	if err := p.instance.record.Failure(); err != nil && err != errEnded {
		return lib.ErrProcessTerminated
	}
	if pid, ok := to.(etf.Pid); ok && pid == h.self && !h.singleton {
		h.onReply(message)
		return nil
	}
	err := p.Process.Send(to, message)
	if pid, ok := to.(etf.Pid); ok && pid == p.instance.pid {
		p.instance.ownMessages.Add(1)
	}
	return err
}
