package driver

import (
	"cmp"
	"context"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// A Holder is a client that relies on one entry, or on every entry tied to this node.
// confirm.Target documents the fields that name the entry.
type Holder struct {
	Prefix, Key paxos.Key
	Rev         paxos.Rev
	Node        string
	Ties        []paxos.Tie
	Deadline    int64
	// Confirmed, if set, is called once when the holder may start to rely on the entry, unless it
	// is notified of the loss first. It must not block or call the driver.
	Confirmed func()
}

// A Reliance is a holder that is registered with the state machine. It ends once: with ErrErased or
// ErrNoQuorum, with Err if the driver is not running, with the cause of one of its contexts, or by
// End. It uses no goroutine, because a program may have very many.
type Reliance struct {
	holder confirm.Holder
	// notifyConfirmed is Holder.Confirmed.
	notifyConfirmed func()
	driver          *Driver

	mu sync.Mutex
	// why is nil until the reliance has ended. onEnd is nil until OnEnd.
	why       error
	onEnd     func(why error)
	confirmed bool
	// decided is closed by the confirmation or the end. It is nil unless AwaitConfirmation waits.
	decided chan struct{}
	hooks   [2]endHook
}

// Rely registers a holder until ctx is done, and calls notify with the cause of its end. Rely does
// not wait, and notify must not block.
func (d *Driver) Rely(ctx context.Context, o *Holder, notify func(why error)) {
	d.RelyDuring(d.ctx, ctx, o, notify)
}

// RelyDuring is Rely, except that the holder also ends with scope, which is derived from Context.
func (d *Driver) RelyDuring(scope, ctx context.Context, o *Holder, notify func(why error)) {
	(&Reliance{onEnd: notify}).Begin(d, scope, ctx, o)
}

// Begin registers a copy of the holder o until scope or ctx is done. scope is derived from the
// driver's Context. Begin does not wait.
func (r *Reliance) Begin(d *Driver, scope, ctx context.Context, o *Holder) {
	r.driver, r.notifyConfirmed = d, o.Confirmed
	r.holder = confirm.MakeHolder(r, confirm.Target{Prefix: o.Prefix, Key: o.Key, Rev: o.Rev, Node: o.Node, Ties: o.Ties,
		Deadline: o.Deadline})
	d.submit(input{run: r.register}, false)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.why == nil {
		r.hooks = [2]endHook{hookEnd(scope, r), hookEnd(ctx, r)}
	}
}

func (r *Reliance) register(b *batch) {
	if d := r.driver; d.core != nil {
		d.observer.AddHolder(now(), &r.holder, &b.out)
	} else {
		b.callbacks = append(b.callbacks, func() { r.finish(cmp.Or(d.Err(), status.ErrClosed)) })
	}
}

// AwaitConfirmation waits until the holder may rely on its entry, the reliance ends or ctx is done.
// It reports whether the holder was confirmed.
func (r *Reliance) AwaitConfirmation(ctx context.Context) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.confirmed && r.why == nil {
		decided := make(chan struct{})
		r.decided = decided
		r.mu.Unlock()
		select {
		case <-decided:
		case <-ctx.Done():
		}
		r.mu.Lock()
	}
	return r.confirmed
}

// OnEnd calls f with the cause of the end, at once if the reliance has ended. f must not block.
// OnEnd may be called once.
func (r *Reliance) OnEnd(f func(why error)) {
	r.mu.Lock()
	why := r.why
	r.onEnd = f
	r.mu.Unlock()
	if why != nil {
		f(why)
	}
}

// Err returns the cause of the end, or nil before it.
func (r *Reliance) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.why
}

// End ends the reliance with a cause, which must not be nil, unless it has ended already.
func (r *Reliance) End(why error) {
	if d := r.driver; r.finish(why) {
		d.step(func(_ *machine.Node, out *paxos.Output) { d.observer.RemoveHolder(now(), &r.holder, out) })
	}
}

func (r *Reliance) onConfirmed() {
	if r.notifyConfirmed != nil {
		r.notifyConfirmed()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.confirmed = true
	r.wakeAwaiter()
}

func (r *Reliance) onLoss(erased bool) {
	if erased {
		r.finish(status.ErrErased)
	} else {
		r.finish(status.ErrNoQuorum)
	}
}

// wakeAwaiter ends the wait of AwaitConfirmation. It is called with mu held.
func (r *Reliance) wakeAwaiter() {
	if r.decided != nil {
		close(r.decided)
		r.decided = nil
	}
}

// finish records the end, and reports whether this call was the first.
func (r *Reliance) finish(why error) bool {
	r.mu.Lock()
	if r.why != nil {
		r.mu.Unlock()
		return false
	}
	r.why = why
	r.wakeAwaiter()
	hooks, notify := r.hooks, r.onEnd
	r.mu.Unlock()
	for _, h := range hooks {
		h.release(r)
	}
	if notify != nil {
		notify(why)
	}
	return true
}
