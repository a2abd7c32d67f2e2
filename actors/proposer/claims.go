package proposer

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// claims has the locks and names that processes have requested from this actor. A request has a
// goroutine until it is answered; a holder has none.
type claims struct {
	actor gen.Process
	store *bucket.Store
	// inbox receives each request that has waited for long, and again when it ends. monitored has
	// those requests by the references of their monitors. Only the actor accesses it.
	inbox     *ergoext.Inbox[*pendingClaim]
	monitored map[etf.Ref]*pendingClaim

	mu sync.Mutex
	// pending has the latest request of each process for each key.
	pending containers.Map[claimID, *pendingClaim]
	// holds has the holds whose holders are subscribed to their loss.
	holds containers.Map[holdID, *coord.Hold]
}

type claimID struct {
	key    paxos.Key
	holder etf.Pid
}

type holdID struct {
	key paxos.Key
	rev paxos.Rev
}

// pendingClaim is a request that has not ended.
type pendingClaim struct {
	claimID
	cancel context.CancelCauseFunc
	// done is closed when the request has ended, and can no longer acquire or release the key.
	done chan struct{}
	// waitedLong is set by the request's goroutine before it first posts to the inbox. monitor is
	// set by the actor.
	waitedLong bool
	monitor    etf.Ref
}

// begin records a request. It cancels and returns the one that it replaces, or returns nil.
func (cs *claims) begin(c *pendingClaim) (replaced *pendingClaim) {
	replaced = cs.cancel(c.claimID)
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.pending.Set(c.claimID, c)
	return replaced
}

// end removes a request that can no longer change its key.
func (cs *claims) end(c *pendingClaim) {
	cs.mu.Lock()
	if cs.pending.Items[c.claimID] == c {
		cs.pending.Delete(c.claimID)
	}
	cs.mu.Unlock()
	c.cancel(nil)
	close(c.done)
	if c.waitedLong {
		cs.inbox.Post(c)
	}
}

// cancel cancels and returns the request of a process for a key, or returns nil if there is none.
func (cs *claims) cancel(id claimID) *pendingClaim {
	cs.mu.Lock()
	c := cs.pending.Items[id]
	cs.mu.Unlock()
	if c != nil {
		c.cancel(status.ErrCanceled)
	}
	return c
}

func (c *pendingClaim) hasEnded() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// await waits until the request has ended, or returns the cause of ctx. c may be nil.
func (c *pendingClaim) await(ctx context.Context) error {
	if c == nil {
		return nil
	}
	select {
	case <-c.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// onLongWait asks the actor to monitor the holder of a request. The request's goroutine calls it.
func (cs *claims) onLongWait(c *pendingClaim) {
	if !c.waitedLong {
		c.waitedLong = true
		cs.inbox.Post(c)
	}
}

// updateMonitors monitors the holders of the requests that have waited for long, so that one that
// exits leaves the queue. Any other waiter that has exited costs one turn, which is cheaper than a
// monitor for each.
func (cs *claims) updateMonitors() {
	for _, c := range cs.inbox.Drain() {
		switch {
		case c.hasEnded():
			if cs.monitored[c.monitor] == c {
				delete(cs.monitored, c.monitor)
				cs.actor.DemonitorProcess(c.monitor)
			}
		case !cs.store.Driver.Linked(string(c.holder.Node)): // a monitor would dial that node, and block the actor
			c.cancel(status.ErrCanceled)
		default:
			c.monitor = cs.actor.MonitorProcess(c.holder)
			cs.monitored[c.monitor] = c
		}
	}
}

// onDown cancels the request of a holder that has exited, or whose node has disconnected.
func (cs *claims) onDown(monitor etf.Ref) {
	if c := cs.monitored[monitor]; c != nil {
		delete(cs.monitored, monitor)
		c.cancel(status.ErrCanceled)
	}
}

// subscribe records a hold, and replaces an earlier subscription to the same entry.
func (cs *claims) subscribe(id holdID, h *coord.Hold) {
	cs.mu.Lock()
	replaced := cs.holds.Items[id]
	cs.holds.Set(id, h)
	cs.mu.Unlock()
	if replaced != nil {
		replaced.Forget()
	}
}

// unsubscribe removes and returns the hold of an entry, or returns nil if there is none. If only is
// set, it removes no other hold.
func (cs *claims) unsubscribe(id holdID, only *coord.Hold) *coord.Hold {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	h := cs.holds.Items[id]
	if h == nil || only != nil && h != only {
		return nil
	}
	cs.holds.Delete(id)
	return h
}

// deliver sends a notification to a process, and retries while its mailbox or its connection is
// full.
func deliver(s *bucket.Store, to etf.Pid, enc request.Encoding, message etf.Term) {
	message = enc.Seal(message)
	for backoff := ergoext.MinBackoff; errors.Is(<-s.Driver.Deliver(to, message, 0), status.ErrBusy); backoff = min(2*backoff, ergoext.MaxBackoff) {
		time.Sleep(backoff)
	}
}
