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

// ended is why a store has ended.
type ended struct{ reason error }

// Err is why the store has ended on this node; nil if it has not.
func (s *Driver) Err() error {
	if e := s.ended.Load(); e != nil {
		return e.reason
	}
	return nil
}

// Over says that the store has ended, or that its node has.
func (s *Driver) Over() bool { return !s.node.IsAlive() || s.Err() != nil }

// Ended is closed when the store has ended on this node; Err says why.
func (s *Driver) Ended() <-chan struct{} { return s.over.Done() }

// Context ends then, and has that error as its cause.
func (s *Driver) Context() context.Context { return s.over }

// nodeStopDelay is how long a node outlives its store. The node may still be starting, and
// whoever starts it should get the node, with the reason in Err.
const nodeStopDelay = time.Second

// Fail ends the store on this node for a reason, and then the node. If the node is
// already ending, that is the reason instead.
func (s *Driver) Fail(reason error) {
	if !s.node.IsAlive() || !s.end(fmt.Errorf("%w: %w", status.ErrClosed, reason)) {
		return
	}
	s.Logger().Error("the store has ended, and this node ends with it", "err", reason)
	logqueue.Flush(s.Logger())
	s.endOver(s.Err()) // and the program may end
	if n, ok := s.node.(interface{ Stop() }); ok {
		time.AfterFunc(nodeStopDelay, n.Stop)
	}
}

// Detach records that the cluster service p has ended. Without one the node cannot send
// anything. If no other has started within the time after which members replace a
// disconnected one, the store ends.
func (s *Driver) Detach(p gen.Process) {
	if s.Over() { // the timer would keep the store in memory
		return
	}
	replace := paxos.DefaultTiming.Replace
	s.View(func(machine.View) { replace = s.opts.Timing.Replace })
	time.AfterFunc(time.Duration(replace)*time.Millisecond, func() {
		if s.server() == p {
			s.Fail(errors.New("the cluster service has ended, and nobody has started it again"))
		}
	})
}

// Close ends the store of a node that has ended, and closes its disk.
func (s *Driver) Close() {
	if s.end(fmt.Errorf("%w: the node has ended", status.ErrClosed)) {
		s.endOver(s.Err())
	}
	<-s.Ended() // another goroutine may have been the first
	s.mu.Lock()
	d := s.disk
	s.mu.Unlock()
	if d != nil {
		<-d.ended
	}
}

// AtEnd calls f when the store ends, before Ended is closed; at once if it has ended.
func (s *Driver) AtEnd(f func()) {
	s.mu.Lock()
	runs := s.Err() == nil
	if runs {
		s.atEnd = append(s.atEnd, f)
	}
	s.mu.Unlock()
	if !runs {
		f()
	}
}

// end removes the replica, and returns false if that had already happened.
func (s *Driver) end(reason error) bool {
	s.mu.Lock()
	d, first := s.disk, s.ended.CompareAndSwap(nil, &ended{reason})
	s.retire(reason)
	s.mu.Unlock()
	if !first {
		return false
	}
	if d != nil {
		close(d.stop)
	}
	s.endCalls(reason, func(*call) bool { return true })
	s.resizes.failAll(reason)
	s.refresh()
	for _, f := range s.atEnd {
		f()
	}
	return true
}

// retire removes the node of the protocol, if there is one. It is called with mu held. After a panic the node
// may be unable to say what it has sent; then all that it has begun may take effect.
func (s *Driver) retire(reason error) {
	n := s.core
	if n == nil {
		return
	}
	s.core, s.watches = nil, watch.Inputs{} // a program may keep a closed store; it must not keep the records
	defer func() {
		if recover() == nil {
			return
		}
		for _, c := range s.calls.all.Items {
			c.sent = c.sent || c.place == nil
		}
		end := error(&goesOn{reason, "a resize may still be made"})
		s.resizes.end.Store(&end)
	}()
	for id, c := range s.calls.all.Items {
		c.sent = c.sent || n.Sent(id)
	}
	s.resizes.recordShutdown(n, reason)
}
