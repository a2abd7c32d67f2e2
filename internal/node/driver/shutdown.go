package driver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/status/logqueue"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/observer"
)

// The driver stops with its node. A node that was started for the store also stops with its driver.
// Any other node belongs to the program and keeps running, so the driver notifies its peers: the
// node stays connected, and would otherwise keep its seat.

// environment is the part of an ergo node that keeps values for as long as the node runs, beyond
// any one driver.
type environment interface {
	Env(gen.EnvKey) any
	SetEnv(gen.EnvKey, any)
}

// OwnedKey is set in the environment of a node that was started for the store.
const OwnedKey gen.EnvKey = "paxoskv:owned"

// OwnsNode reports whether the node stops when the driver does.
func (d *Driver) OwnsNode() bool {
	n, ok := d.node.(environment)
	return ok && n.Env(OwnedKey) != nil
}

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

// nodeStopDelay is how long a node outlives its failed driver. The node may still be starting, and
// its starter should get the node, with the reason in Err.
const nodeStopDelay = time.Second

// Fail stops the driver after a failure. It does nothing if the driver or the node has already
// stopped.
func (d *Driver) Fail(reason error) {
	if d.OwnsNode() {
		d.stop(reason, slog.LevelError, "the store failed, so the node is stopping")
	} else {
		d.stop(reason, slog.LevelError, "the store failed; the node keeps running without it until the store is started again")
	}
}

// Shutdown is Fail for an orderly stop. It also waits until the disk is closed or hangs.
func (d *Driver) Shutdown(reason error) {
	d.stop(reason, slog.LevelInfo, "the store has stopped")
	d.Close()
}

func (d *Driver) stop(reason error, level slog.Level, message string) {
	if !d.node.IsAlive() || !d.shutdown(fmt.Errorf("%w: %w", status.ErrClosed, reason)) {
		return
	}
	d.Logger().Log(context.Background(), level, message, "err", reason)
	logqueue.Flush(d.Logger())
	d.cancel(d.Err()) // only now, because the program may exit in response
	if n, ok := d.node.(interface{ Stop() }); ok && d.OwnsNode() {
		time.AfterFunc(nodeStopDelay, n.Stop)
		return
	}
	for _, peer := range d.node.Nodes() {
		go d.announceStop(peer)
	}
}

// maxStopAttempts is how often a peer is notified of a stop unless it replies. Its cluster service
// may be restarting, or it may run no store.
const maxStopAttempts = 5

// announceStop notifies a peer that this node's store has stopped. A peer that lacks
// paxos.CapStoreStopped rejects the request, and is disconnected instead.
func (d *Driver) announceStop(peer string) {
	for range maxStopAttempts {
		if !d.node.IsAlive() || !slices.Contains(d.node.Nodes(), peer) {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), capabilitiesTimeout)
		reply, err := d.Ask(ctx, peer, ClusterName, etf.Atom("store_stopped"))
		cancel()
		if err != nil {
			continue
		}
		if n, ok := d.node.(interface{ Disconnect(string) error }); ok && reply.Term != etf.Atom("ok") {
			_ = n.Disconnect(peer) // fails if it is already disconnected
		}
		return
	}
}

// Detach records that the cluster service p has exited. The node cannot work without one, so the
// driver fails unless another attaches within Timing.Replace, after which the members would replace
// a disconnected node.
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

// failedStopAdvice is the next step after a StopError.
const failedStopAdvice = `before you start the node again, see "Failed stop" in docs/operating/disk-failure.md`

// StopError returns why the next start may not find the data of a driver whose Close has returned.
// It is nil if the data is in place, and for an in-memory node.
func (d *Driver) StopError() error {
	c := d.committer()
	if c == nil {
		return nil
	}
	cause := errors.New("the disk does not respond")
	select {
	case <-c.closed:
		cause = c.closeErr
	default:
	}
	if cause == nil {
		return nil
	}
	return fmt.Errorf("the store has stopped, but the next start may not find its data: %w; %s", cause, failedStopAdvice)
}

// OnStop calls f when the driver stops, before the channel of Ended is closed. If the driver has
// already stopped, it calls f immediately.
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

// shutdown drops the state machine and fails all pending calls. It returns false if the driver had
// already stopped.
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

// dropMachine drops the state machine, if there is one, and records which calls have sent a change.
// After a panic the state machine may be unable to report that, and every started call is then
// indeterminate. It is called with mu held.
func (d *Driver) dropMachine(reason error) {
	n := d.core
	if n == nil {
		return
	}
	d.core, d.observer = nil, observer.Inputs{} // a program may keep a stopped driver, which must not retain the records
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
