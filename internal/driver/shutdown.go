package driver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/status/logqueue"
)

// The driver stops with its node, and the node with its driver. A node that outlived its driver would stay connected,
// so it would keep its seat and the keys tied to its processes, and their holders could not be notified of a loss.

// stopReason is why the driver has stopped.
type stopReason struct{ reason error }

// Err returns why the driver has stopped, or nil if it has not.
func (d *Driver) Err() error {
	if e := d.stopped.Load(); e != nil {
		return e.reason
	}
	return nil
}

// IsStopped reports whether the driver or its node has stopped.
func (d *Driver) IsStopped() bool { return !d.node.IsAlive() || d.Err() != nil }

// Ended returns a channel that is closed when the driver has stopped; Err returns the reason.
func (d *Driver) Ended() <-chan struct{} { return d.ctx.Done() }

// Context returns a context that is canceled when the driver has stopped, with Err as its cause.
func (d *Driver) Context() context.Context { return d.ctx }

// nodeStopDelay is how long a node outlives its failed driver. The node may still be starting, and its starter should
// get the node, with the reason in Err.
const nodeStopDelay = time.Second

// Fail stops the driver for a reason, and then the node. It does nothing if either has already stopped.
func (d *Driver) Fail(reason error) {
	if !d.node.IsAlive() || !d.shutdown(fmt.Errorf("%w: %w", status.ErrClosed, reason)) {
		return
	}
	d.Logger().Error("the store failed, so the node is stopping", "err", reason)
	logqueue.Flush(d.Logger())
	d.cancel(d.Err()) // only now, because the program may exit in response
	if n, ok := d.node.(interface{ Stop() }); ok {
		time.AfterFunc(nodeStopDelay, n.Stop)
	}
}

// Detach records that the cluster service p has exited. The node cannot send without one, so the driver fails unless
// another attaches within Timing.Replace, after which the members would replace a disconnected node.
func (d *Driver) Detach(p gen.Process) {
	if d.IsStopped() { // the timer would keep the driver in memory
		return
	}
	replace := paxos.DefaultTiming.Replace
	d.View(func(machine.View) { replace = d.opts.Timing.Replace })
	time.AfterFunc(time.Duration(replace)*time.Millisecond, func() {
		if d.clusterService() == p {
			d.Fail(errors.New("the cluster service exited and was not restarted"))
		}
	})
}

// Close stops the driver of a stopped node, and waits until its disk is closed or hangs.
func (d *Driver) Close() {
	if d.shutdown(fmt.Errorf("%w: the node has stopped", status.ErrClosed)) {
		d.cancel(d.Err())
	}
	<-d.Ended() // another goroutine may have been the first
	d.mu.Lock()
	c := d.disk
	d.mu.Unlock()
	if c != nil {
		<-c.done
	}
}

// OnStop calls f when the driver stops, before the channel of Ended is closed. If the driver has already stopped, it
// calls f immediately.
func (d *Driver) OnStop(f func()) {
	d.mu.Lock()
	runs := d.Err() == nil
	if runs {
		d.onStop = append(d.onStop, f)
	}
	d.mu.Unlock()
	if !runs {
		f()
	}
}

// shutdown drops the state machine and fails all pending calls. It returns false if the driver had already stopped.
func (d *Driver) shutdown(reason error) bool {
	d.mu.Lock()
	c, first := d.disk, d.stopped.CompareAndSwap(nil, &stopReason{reason})
	d.dropMachine(reason)
	d.mu.Unlock()
	if !first {
		return false
	}
	if c != nil {
		close(c.stop)
	}
	d.cancelMatching(reason, func(*call) bool { return true })
	d.resizes.failAll(reason)
	d.refresh()
	for _, f := range d.onStop {
		f()
	}
	return true
}

// dropMachine drops the state machine, if there is one, and records which calls have sent a change. After a panic the
// state machine may be unable to report that, and every started call is then indeterminate. It is called with mu held.
func (d *Driver) dropMachine(reason error) {
	n := d.core
	if n == nil {
		return
	}
	d.core, d.watches = nil, watch.Inputs{} // a program may keep a stopped driver, which must not retain the records
	defer func() {
		if recover() == nil {
			return
		}
		for _, c := range d.calls.all.Items {
			c.sent = c.sent || c.queued == nil
		}
		end := error(&indeterminateResize{reason, "a pending resize may still take effect"})
		d.resizes.stopErr.Store(&end)
	}()
	for id, c := range d.calls.all.Items {
		c.sent = c.sent || n.Sent(id)
	}
	d.resizes.recordShutdown(n, reason)
}
