package learner

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/server"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// watchers are the processes that get messages about changes. Each subscription has a
// goroutine that sends one message at a time, so that a slow process does not delay
// others.
type watchers struct {
	// ctx ends with the actor.
	ctx    context.Context
	store  *store.Store
	bucket *store.Bucket

	mu   sync.Mutex
	pids map[etf.Pid]*watcher
}

// watcher is a process that gets messages.
type watcher struct {
	monitor etf.Ref
	told    map[about]*telling
}

// about is the subject of a subscription: a key, all keys, or the loss of a rev of a key.
type about struct {
	all bool
	key string
	rev paxos.Rev
}

// telling is one subscription.
type telling struct {
	cancel context.CancelFunc
	mu     sync.Mutex
	ended  bool
}

// end ends the subscription. Messages that are not on their way when it returns are not
// sent.
func (t *telling) end() {
	t.mu.Lock()
	t.ended = true
	t.mu.Unlock()
	t.cancel()
}

// unlessEnded calls do, which must not wait, unless the subscription has ended. It
// returns whether it did.
func (t *telling) unlessEnded(do func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.ended {
		do()
	}
	return !t.ended
}

func newWatchers(ctx context.Context, s *server.State) *watchers {
	return &watchers{ctx: ctx, store: s.Store, bucket: s.Bucket, pids: make(map[etf.Pid]*watcher)}
}

// serve carries out a request. If a lost request succeeds, confirmed is called once: see tellLost.
func (ws *watchers) serve(p *gen.ServerProcess, w request.Watching, confirmed func()) error {
	a := about{all: w.All, rev: w.Rev}
	if !w.All {
		key, err := term.Key(w.Key)
		if err != nil {
			return err
		}
		a.key = string(key)
	}
	if w.Name == "unwatch" {
		ws.end(p, w.PID, a)
		return nil
	}
	if node := string(w.PID.Node); !ws.store.Linked(node) {
		return fmt.Errorf("%w: the node of %s is not connected", status.ErrInvalidValue, term.Format(w.PID))
	}
	return ws.watch(p, w, a, confirmed)
}

// watch starts a subscription. If there is one already, it starts from the beginning.
func (ws *watchers) watch(p *gen.ServerProcess, w request.Watching, a about, confirmed func()) error {
	do, err := ws.subscribe(w, confirmed)
	if err != nil {
		return err
	}
	ctx, end := context.WithCancel(ws.ctx)
	now := &telling{cancel: end}
	ws.mu.Lock()
	x := ws.pids[w.PID]
	if x == nil {
		x = &watcher{monitor: p.MonitorProcess(w.PID), told: make(map[about]*telling)}
		ws.pids[w.PID] = x
	}
	if before := x.told[a]; before != nil {
		before.end()
	}
	x.told[a] = now
	ws.mu.Unlock()
	go func() {
		do(ctx, now)
		ws.done(w.PID, a, now)
	}()
	return nil
}

// done records that a subscription has ended.
func (ws *watchers) done(pid etf.Pid, a about, t *telling) {
	t.end()
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if x := ws.pids[pid]; x != nil && x.told[a] == t {
		delete(x.told, a)
	}
}

// subscribe prepares a subscription, and returns the function that sends its messages.
func (ws *watchers) subscribe(w request.Watching, confirmed func()) (func(context.Context, *telling), error) {
	if w.Name == "lost" {
		return func(ctx context.Context, t *telling) { ws.tellLost(ctx, t, w, confirmed) }, nil
	}
	if w.All {
		s := bucket.SubscribeAll(ws.bucket)
		return func(ctx context.Context, t *telling) { ws.tell(ctx, t, s, w) }, nil
	}
	s, err := bucket.Subscribe(ws.bucket, w.Key)
	return func(ctx context.Context, t *telling) { ws.tell(ctx, t, s, w) }, err
}

// tellLost sends a process one message when the entry of a rev is lost, unless the
// subscription ends before. When this actor ends, the message is the same as when the
// store does. It calls confirmed when the process may rely on the entry, or else after the message.
func (ws *watchers) tellLost(ctx context.Context, t *telling, w request.Watching, confirmed func()) {
	reliable, lost := make(chan struct{}), make(chan error, 1)
	holder := watch.Holder{Rev: w.Rev, Node: string(w.PID.Node), Confirmed: func() { close(reliable) }}
	bucket.Rely(ctx, ws.bucket, w.Key, holder, func(why error) { lost <- why })
	var err error
	select {
	case <-reliable:
		confirmed()
		err = <-lost
	case err = <-lost:
		defer confirmed()
	}
	if ws.ctx.Err() != nil {
		ws.last(t, w.PID, request.ToldLost(ws.bucket.Name(), w, status.ErrClosed))
		return
	}
	ws.deliver(ctx, t, w.PID, request.ToldLost(ws.bucket.Name(), w, err), 0)
}

// If a mailbox is full, the next attempt comes after a pause, which grows each time.
// Meanwhile events wait, up to a limit.
const fullFirst, fullMost = time.Millisecond, time.Second

// tell sends a process the changes until it ends or unsubscribes. If the subscription
// ends for another reason, it sends a last message about that.
func (ws *watchers) tell(ctx context.Context, t *telling, s *bucket.Subscription, w request.Watching) {
	defer s.Close()
	for {
		c, err := s.Next(ctx)
		if err != nil {
			ws.last(t, w.PID, request.ToldClosed(ws.bucket.Name()))
			return
		}
		ws.deliver(ctx, t, w.PID, request.Told(ws.bucket.Name(), w, c), len(c.Key)+c.Entry.Weight())
	}
}

// deliver sends a message, and waits until the mailbox has taken it.
func (ws *watchers) deliver(ctx context.Context, t *telling, pid etf.Pid, message etf.Term, bytes int) {
	for d := fullFirst; ; d = min(2*d, fullMost) {
		var sent <-chan error
		if !t.unlessEnded(func() { sent = ws.store.Deliver(pid, message, bytes) }) {
			return
		}
		select {
		case err := <-sent:
			switch {
			case errors.Is(err, status.ErrClosed):
				ws.forget(pid)
				return
			case !errors.Is(err, status.ErrBusy):
				return
			}
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(d):
		case <-ctx.Done():
			return
		}
	}
}

// last sends the last message of a subscription.
func (ws *watchers) last(t *telling, pid etf.Pid, message etf.Term) {
	t.unlessEnded(func() { ws.store.Send(string(pid.Node), pid, message) })
}

// end ends the subscription of a process to a key, or to all. A process without
// subscriptions is no longer monitored.
func (ws *watchers) end(p *gen.ServerProcess, pid etf.Pid, a about) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	x := ws.pids[pid]
	if x == nil {
		return
	}
	for other, t := range x.told {
		if other.all == a.all && other.key == a.key {
			t.end()
			delete(x.told, other)
		}
	}
	if len(x.told) == 0 {
		p.DemonitorProcess(x.monitor)
		delete(ws.pids, pid)
	}
}

// forget ends all subscriptions of a process that has ended or cannot be reached.
func (ws *watchers) forget(pid etf.Pid) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if x := ws.pids[pid]; x != nil {
		for _, t := range x.told {
			t.end()
		}
		delete(ws.pids, pid)
	}
}
