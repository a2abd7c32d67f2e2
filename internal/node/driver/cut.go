package driver

import (
	"context"
	"sync"
)

// A Cut is the next moment at which this node can no longer confirm the entries that are tied to it
// or to its processes, typically because of a partition. All waiters share one Cut, because a
// program may have very many sessions.
type Cut struct {
	shared *sharedCut
	ctx    context.Context // canceled at that moment
	cancel context.CancelCauseFunc
	users  int // protected by shared
}

// sharedCut has the Cut that new waiters join.
type sharedCut struct {
	sync.Mutex
	current *Cut
}

// NextCut returns the next Cut. The caller must call Leave.
func (d *Driver) NextCut() *Cut {
	if c := d.cut.join(); c != nil {
		return c
	}
	c := &Cut{shared: &d.cut, users: 1}
	c.ctx, c.cancel = context.WithCancelCause(d.ctx)
	d.Rely(c.ctx, &Holder{}, c.cancel)
	d.cut.share(c)
	return c
}

// join adds a user to the current Cut and returns it. It returns nil if there is none, or if it is
// over.
func (x *sharedCut) join() *Cut {
	x.Lock()
	defer x.Unlock()
	if x.current == nil || x.current.Err() != nil {
		return nil
	}
	x.current.users++
	return x.current
}

// share makes c the current Cut. The holder of c must already be submitted, so that it reaches the
// state machine before any partition that a joining waiter could miss.
func (x *sharedCut) share(c *Cut) {
	x.Lock()
	defer x.Unlock()
	x.current = c
}

// Leave ends the wait of one caller of NextCut.
func (c *Cut) Leave() {
	c.shared.Lock()
	defer c.shared.Unlock()
	c.users--
	if c.users == 0 {
		c.cancel(nil) // removes the holder, and prevents further joins
	}
}

// Over returns a channel that is closed when the Cut occurs.
func (c *Cut) Over() <-chan struct{} { return c.ctx.Done() }

// Err returns nil before the Cut, and then ErrNoQuorum, or ErrClosed if the driver has stopped.
func (c *Cut) Err() error { return context.Cause(c.ctx) }
