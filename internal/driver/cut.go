package driver

import (
	"context"
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Cut is the next moment at which this node is no longer certain of what is tied to it or to
// its processes. All who wait for that share it, because a program may have very many sessions.
type Cut struct {
	cuts  *cuts
	ctx   context.Context // which ends then
	end   context.CancelCauseFunc
	users int // protected by cuts
}

// cuts has the latest.
type cuts struct {
	sync.Mutex
	cut *Cut
}

// NextCut returns the next Cut. Call Leave in the end.
func (s *Driver) NextCut() *Cut {
	if c := s.cuts.join(); c != nil {
		return c
	}
	c := &Cut{cuts: &s.cuts, users: 1}
	c.ctx, c.end = context.WithCancelCause(s.over)
	s.Rely(c.ctx, &watch.Holder{}, c.end)
	s.cuts.share(c)
	return c
}

// join returns the latest, or nil if that is over.
func (x *cuts) join() *Cut {
	x.Lock()
	defer x.Unlock()
	if x.cut == nil || x.cut.Err() != nil {
		return nil
	}
	x.cut.users++
	return x.cut
}

// share lets others join a Cut. The node hears of it before any later cut: one before that would have gone unnoticed.
func (x *cuts) share(c *Cut) {
	x.Lock()
	defer x.Unlock()
	x.cut = c
}

// Leave says that a caller of NextCut does not wait any more.
func (c *Cut) Leave() {
	c.cuts.Lock()
	defer c.cuts.Unlock()
	if c.users--; c.users == 0 {
		c.end(nil) // so nobody joins it
	}
}

// Over is closed at that moment; Err then says why: ErrNoQuorum, or ErrClosed if the store has
// ended.
func (c *Cut) Over() <-chan struct{} { return c.ctx.Done() }

// Err is nil before that.
func (c *Cut) Err() error { return context.Cause(c.ctx) }
