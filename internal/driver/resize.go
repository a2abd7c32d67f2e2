package driver

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
)

// resizes are the callers that wait for a size. All of them wait for the same one. They begin and leave in steps of
// the node, one after the other.
type resizes struct {
	mu      sync.Mutex
	waiting []*resizing
	// end is their error when the store has ended.
	end atomic.Pointer[error]
}

type resizing struct {
	waiter
	size int
	end  func(error)
	// number is that of the resize.
	number uint64
}

func (r *resizes) add(c *resizing) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = append(r.waiting, c)
}

// take removes and returns the callers for which which returns true. left says whether others
// still wait.
func (r *resizes) take(which func(*resizing) bool) (taken []*resizing, left bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = slices.DeleteFunc(r.waiting, func(c *resizing) bool {
		yes := which(c)
		if yes {
			taken = append(taken, c)
		}
		return yes
	})
	return taken, len(r.waiting) > 0
}

func endAll(cs []*resizing, err error) {
	for _, c := range cs {
		c.release()
		c.end(err)
	}
}

// Resize changes the size in steps of one, until ctx ends. end gets nil when the size is
// reached, and ErrRefused with the reason if that is impossible, or if another resize replaces
// this one. After an error the size changes no more, unless it is ErrIndeterminate too.
func (s *Driver) Resize(ctx context.Context, size int, end func(error)) {
	if !s.started() {
		end(status.ErrClosed)
		return
	}
	if err := ctx.Err(); err != nil {
		end(s.Unfinished(context.Cause(ctx), true))
		return
	}
	if s.DiskStalled() { // the messages of a resize wait for the disk
		end(fmt.Errorf("%w: the disk of %s does not respond; send the request to another node", status.ErrNoQuorum, s.name))
		return
	}
	r, c := &s.resizes, &resizing{size: size, end: end}
	var others []*resizing
	s.await(func(n *machine.Node, out *paxos.Output) {
		others, _ = r.take(func(o *resizing) bool { return o.size != size })
		c.number = n.Resize(now(), size, out)
		r.add(c)
	})
	endAll(others, fmt.Errorf("%w: another resize was asked for, to %d", status.ErrRefused, size))
	if c.number == 0 {
		end(r.over(status.ErrClosed))
		return
	}
	s.Tick() // an idle node has ticked seldom until now
	c.hold(ctx, func() { s.leaveResize(c, context.Cause(ctx)) })
}

// leaveResize ends the wait of a caller, and the resize if nobody else waits for it.
func (s *Driver) leaveResize(c *resizing, reason error) {
	var gone []*resizing
	s.await(func(n *machine.Node, _ *paxos.Output) {
		var left bool
		if gone, left = s.resizes.take(func(o *resizing) bool { return o == c }); left {
			reason = &goesOn{reason, fmt.Sprintf("a resize to %d goes on, since somebody else asked for it too", c.size)}
		} else if len(gone) > 0 {
			reason = heldUp(n.View(), s.Unfinished(reason, true))
			reason = sizeAfter(n.View().Config(), reason, n.StopResize())
		}
	})
	endAll(gone, reason)
}

// heldUp adds to an error of a resize which members, connected or not, still have to merge, as far as this node
// knows. The size cannot change while there is one.
func heldUp(m machine.View, err error) error {
	if names := paxos.Names(m.Unmerged()); len(names) > 0 {
		return fmt.Errorf("%w: the size changes only after every member has merged after the last change; "+
			"still to merge, as far as this node knows: %s", err, strings.Join(names, ", "))
	}
	return err
}

// sizeAfter adds to the error of a resize which size the cluster has, and which it may get.
func sizeAfter(c *paxos.Config, reason error, may int) error {
	switch {
	case c.Epoch == 0:
		return reason
	case may == 0 || may == c.Size:
		return fmt.Errorf("%w; the size is %d, and stays so", reason, c.Size)
	}
	return &goesOn{reason, fmt.Sprintf("the size is %d, and may still become %d, since members may have voted for that already",
		c.Size, may)}
}

// goesOn is an ErrIndeterminate of a resize: the size may still change.
type goesOn struct {
	reason error
	what   string
}

func (g *goesOn) Error() string   { return fmt.Sprintf("indeterminate: %s (%v)", g.what, g.reason) }
func (g *goesOn) Unwrap() []error { return []error{status.ErrIndeterminate, g.reason} }

// resized ends the callers who wait for a resize.
func (s *Driver) resized(r paxos.Resized) {
	done, _ := s.resizes.take(func(c *resizing) bool { return c.number == r.Number })
	var err error
	if r.Refused != "" && len(done) > 0 {
		err = fmt.Errorf("%w: %s", status.ErrRefused, r.Refused)
		s.View(func(m machine.View) { err = sizeAfter(m.Config(), err, r.PossibleSize) })
	}
	endAll(done, err)
}

// failAll ends all, because the store has ended.
func (r *resizes) failAll(reason error) {
	all, _ := r.take(func(*resizing) bool { return true })
	endAll(all, r.over(reason))
}

// over is the error of a resize if the store has ended for a reason.
func (r *resizes) over(reason error) error {
	if e := r.end.Load(); e != nil {
		return *e
	}
	return reason
}

// recordShutdown records, before the replica is removed, what the end of the store means for a
// resize.
func (r *resizes) recordShutdown(n *machine.Node, reason error) {
	reason = sizeAfter(n.View().Config(), reason, n.StopResize())
	r.end.Store(&reason)
}
