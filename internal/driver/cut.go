package driver

import (
	"context"
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Cut is the next moment at which this node is no longer certain of what is tied to it or to
// its processes. All who wait for that share it, because a program may have very many sessions.
type Cut struct {
	shared *sharedCut
	ctx    context.Context // which ends then
	cancel context.CancelCauseFunc
	users  int // protected by cuts
}

// sharedCut has the latest.
type sharedCut struct {
	sync.Mutex
	current *Cut
}

// NextCut returns the next Cut. Call Leave in the end.
func (d *Driver) NextCut() *Cut {
	if c := d.cut.join(); c != nil {
		return c
	}
	c := &Cut{shared: &d.cut, users: 1}
	c.ctx, c.cancel = context.WithCancelCause(d.ctx)
	d.Rely(c.ctx, &watch.Holder{}, c.cancel)
	d.cut.share(c)
	return c
}

// join returns the latest, or nil if that is over.
func (x *sharedCut) join() *Cut {
	x.Lock()
	defer x.Unlock()
	if x.current == nil || x.current.Err() != nil {
		return nil
	}
	x.current.users++
	return x.current
}

// share lets others join a Cut. The node hears of it before any later cut: one before that would have gone unnoticed.
func (x *sharedCut) share(c *Cut) {
	x.Lock()
	defer x.Unlock()
	x.current = c
}

// Leave says that a caller of NextCut does not wait any more.
func (c *Cut) Leave() {
	c.shared.Lock()
	defer c.shared.Unlock()
	if c.users--; c.users == 0 {
		c.cancel(nil) // so nobody joins it
	}
}

// Over is closed at that moment; Err then says why: ErrNoQuorum, or ErrClosed if the store has
// ended.
func (c *Cut) Over() <-chan struct{} { return c.ctx.Done() }

// Err is nil before that.
func (c *Cut) Err() error { return context.Cause(c.ctx) }
