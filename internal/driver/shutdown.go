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

// The store ends with its node, and the node with its store. If a node went on without
// its store, it would keep its seat, because the others are connected to it, and the keys
// that are tied to its processes. Nobody could tell their owners about a loss.

// stopReason is why a store has ended.
type stopReason struct{ reason error }

// Err is why the store has ended on this node; nil if it has not.
func (d *Driver) Err() error {
	if e := d.stopped.Load(); e != nil {
		return e.reason
	}
	return nil
}

// Over says that the store has ended, or that its node has.
func (d *Driver) Over() bool { return !d.node.IsAlive() || d.Err() != nil }

// Ended is closed when the store has ended on this node; Err says why.
func (d *Driver) Ended() <-chan struct{} { return d.ctx.Done() }

// Context ends then, and has that error as its cause.
func (d *Driver) Context() context.Context { return d.ctx }

// nodeStopDelay is how long a node outlives its store. The node may still be starting, and
// whoever starts it should get the node, with the reason in Err.
const nodeStopDelay = time.Second

// Fail ends the store on this node for a reason, and then the node. If the node is
// already ending, that is the reason instead.
func (d *Driver) Fail(reason error) {
	if !d.node.IsAlive() || !d.shutdown(fmt.Errorf("%w: %w", status.ErrClosed, reason)) {
		return
	}
	d.Logger().Error("the store has ended, and this node ends with it", "err", reason)
	logqueue.Flush(d.Logger())
	d.cancel(d.Err()) // and the program may end
	if n, ok := d.node.(interface{ Stop() }); ok {
		time.AfterFunc(nodeStopDelay, n.Stop)
	}
}

// Detach records that the cluster service p has ended. Without one the node cannot send
// anything. If no other has started within the time after which members replace a
// disconnected one, the store ends.
func (d *Driver) Detach(p gen.Process) {
	if d.Over() { // the timer would keep the store in memory
		return
	}
	replace := paxos.DefaultTiming.Replace
	d.View(func(machine.View) { replace = d.opts.Timing.Replace })
	time.AfterFunc(time.Duration(replace)*time.Millisecond, func() {
		if d.clusterService() == p {
			d.Fail(errors.New("the cluster service has ended, and nobody has started it again"))
		}
	})
}

// Close ends the store of a node that has ended, and closes its disk.
func (d *Driver) Close() {
	if d.shutdown(fmt.Errorf("%w: the node has ended", status.ErrClosed)) {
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

// AtEnd calls f when the store ends, before Ended is closed; at once if it has ended.
func (d *Driver) AtEnd(f func()) {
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

// shutdown removes the replica, and returns false if that had already happened.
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

// dropMachine removes the node of the protocol, if there is one. It is called with mu held. After a panic the node
// may be unable to say what it has sent; then all that it has begun may take effect.
func (d *Driver) dropMachine(reason error) {
	n := d.core
	if n == nil {
		return
	}
	d.core, d.watches = nil, watch.Inputs{} // a program may keep a closed store; it must not keep the records
	defer func() {
		if recover() == nil {
			return
		}
		for _, c := range d.calls.all.Items {
			c.sent = c.sent || c.queued == nil
		}
		end := error(&indeterminateResize{reason, "a resize may still be made"})
		d.resizes.stopErr.Store(&end)
	}()
	for id, c := range d.calls.all.Items {
		c.sent = c.sent || n.Sent(id)
	}
	d.resizes.recordShutdown(n, reason)
}
