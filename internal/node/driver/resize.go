package driver

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// resizes are the pending calls of Resize, which all request the same size. Calls are added and
// canceled during steps of the state machine, which serializes them.
type resizes struct {
	mu      sync.Mutex
	waiting []*resizeCall
	// stopErr is their error once the driver has stopped.
	stopErr atomic.Pointer[error]
}

// A resizeCall is a pending call of Resize.
type resizeCall struct {
	contextHook
	size     int
	complete func(error)
	// number identifies the resize in the state machine.
	number uint64
}

func (r *resizes) add(c *resizeCall) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = append(r.waiting, c)
}

// take removes and returns the calls for which match returns true, and reports whether any remain.
func (r *resizes) take(match func(*resizeCall) bool) (taken []*resizeCall, left bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = slices.DeleteFunc(r.waiting, func(c *resizeCall) bool {
		yes := match(c)
		if yes {
			taken = append(taken, c)
		}
		return yes
	})
	return taken, len(r.waiting) > 0
}

func completeAll(cs []*resizeCall, err error) {
	for _, c := range cs {
		c.release()
		c.complete(err)
	}
}

// Resize changes the number of members, one at a time, until it equals size or ctx is done. It
// calls complete once: with nil when the size is reached, or with ErrRefused if that is impossible
// or another resize supersedes this one. After an error the size does not change further, unless
// the error is also ErrIndeterminate.
func (d *Driver) Resize(ctx context.Context, size int, complete func(error)) {
	if !d.HasMachine() {
		complete(status.ErrClosed)
		return
	}
	if err := ctx.Err(); err != nil {
		complete(d.CancellationError(context.Cause(ctx), true))
		return
	}
	if d.DiskStalled() { // the messages of a resize wait for the disk
		complete(fmt.Errorf("%w: the disk of %s does not respond; send the request to another node", status.ErrNoQuorum, d.name))
		return
	}
	r, c := &d.resizes, &resizeCall{size: size, complete: complete}
	var others []*resizeCall
	d.stepAndWait(func(n *machine.Node, out *paxos.Output) {
		others, _ = r.take(func(o *resizeCall) bool { return o.size != size })
		c.number = n.Resize(now(), size, out)
		r.add(c)
	})
	completeAll(others, fmt.Errorf("%w: superseded by another resize, to %d", status.ErrRefused, size))
	if c.number == 0 {
		complete(r.errAfterStop(status.ErrClosed))
		return
	}
	d.Tick() // an idle node ticks rarely
	c.register(ctx, func() { d.leaveResize(c, context.Cause(ctx)) })
}

// leaveResize cancels a call, and stops the resize if no other call waits for it.
func (d *Driver) leaveResize(c *resizeCall, reason error) {
	var gone []*resizeCall
	d.stepAndWait(func(n *machine.Node, _ *paxos.Output) {
		var left bool
		if gone, left = d.resizes.take(func(o *resizeCall) bool { return o == c }); left {
			reason = &indeterminateResize{reason, fmt.Sprintf("the resize to %d continues, because another caller also requested it", c.size)}
		} else if len(gone) > 0 {
			reason = withUnmerged(n.View(), d.CancellationError(reason, true))
			reason = withSize(n.View().Config(), reason, n.StopResize())
		}
	})
	completeAll(gone, reason)
}

// withUnmerged adds to the error of a resize the members, connected or not, that this node has not
// seen finish their merge. Any such member blocks a change of size.
func withUnmerged(m machine.View, err error) error {
	if names := paxos.Names(m.Unmerged()); len(names) > 0 {
		return fmt.Errorf("%w: every member must merge state after the last change of size; "+
			"this node has not seen these finish: %s", err, strings.Join(names, ", "))
	}
	return err
}

// withSize adds the current size to the error of a resize. If members may have voted for a
// different size, possibleSize, the error is an ErrIndeterminate.
func withSize(c *paxos.Config, reason error, possibleSize int) error {
	switch {
	case c.Epoch == 0:
		return reason
	case possibleSize == 0 || possibleSize == c.Size:
		return fmt.Errorf("%w; the size remains %d", reason, c.Size)
	}
	return &indeterminateResize{reason, fmt.Sprintf("the size is %d, but may still become %d, because members may already have voted for it",
		c.Size, possibleSize)}
}

// indeterminateResize is the ErrIndeterminate of a resize: the size may still change.
type indeterminateResize struct {
	reason error
	what   string
}

func (e *indeterminateResize) Error() string {
	return fmt.Sprintf("indeterminate: %s (%v)", e.what, e.reason)
}
func (e *indeterminateResize) Unwrap() []error { return []error{status.ErrIndeterminate, e.reason} }

// onResized completes the calls that wait for a finished resize.
func (d *Driver) onResized(r paxos.Resized) {
	done, _ := d.resizes.take(func(c *resizeCall) bool { return c.number == r.Number })
	var err error
	if r.Refused != "" && len(done) > 0 {
		err = fmt.Errorf("%w: %s", status.ErrRefused, r.Refused)
		d.View(func(m machine.View) { err = withSize(m.Config(), err, r.PossibleSize) })
	}
	completeAll(done, err)
}

// failAll completes all calls after the driver has stopped.
func (r *resizes) failAll(reason error) {
	all, _ := r.take(func(*resizeCall) bool { return true })
	completeAll(all, r.errAfterStop(reason))
}

// errAfterStop returns the error of a resize after the driver has stopped for a reason.
func (r *resizes) errAfterStop(reason error) error {
	if e := r.stopErr.Load(); e != nil {
		return *e
	}
	return reason
}

// recordShutdown stops the current resize and records its outcome, before the state machine is
// dropped.
func (r *resizes) recordShutdown(n *machine.Node, reason error) {
	reason = withSize(n.View().Config(), reason, n.StopResize())
	r.stopErr.Store(&reason)
}
