package driver

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
)

// WithoutQuorum says what happens to a request while there is no quorum.
type WithoutQuorum uint8

// The choices.
const (
	// Retry waits for a quorum until the request's timeout.
	Retry WithoutQuorum = iota
	// Return returns ErrNoQuorum.
	Return
)

// call is a running operation, and whoever waits for its result.
type call struct {
	scope  *Scope
	policy WithoutQuorum
	// request is for an operation that has not begun; place is its position in the
	// queue.
	request paxos.Request
	place   *list.Element
	id      paxos.OpID
	// sent says that the call may take effect even if its node is gone.
	sent bool
	// near says that it takes a quorum that is connected to this node itself.
	near bool
	// releases says that the operation is a release.
	releases bool
	// end wakes the caller. It is called once, without locks held, and must not block.
	end func(paxos.Result, error)
}

// calls are the running calls of a node, protected by its mu, except for last.
type calls struct {
	all   containers.Map[paxos.OpID, *call]
	queue list.List // calls whose operations have not begun
	last  atomic.Uint64
}

// start begins the operation of a call, unless ctx has already ended.
func (s *Driver) start(ctx context.Context, c *call) {
	c.request.Relayable = !slices.ContainsFunc(c.request.Ties, func(g paxos.Tie) bool { return g.Kind != paxos.TieTime && !s.listener.IsGeneration(g) })
	c.near, c.releases = c.request.NeedsDirectQuorum(), c.request.Kind == paxos.Release
	if ctx.Err() != nil {
		c.end(paxos.Result{}, s.account(c, context.Cause(ctx)))
		return
	}
	c.id = paxos.OpID(s.calls.last.Add(1))
	s.submit(input{call: c}, false)
}

// begin adds a call, and starts its operation if there is room. A put whose answer the node has itself
// needs neither room nor a quorum.
func (t *task) begin(c *call) {
	s := t.store
	err := s.Err()
	if err == nil {
		err = c.scope.Check()
	}
	if c.policy != Retry && !s.serves(c.near) && !s.settled(&c.request) {
		err = status.ErrNoQuorum
	}
	if err != nil {
		t.results = append(t.results, callEnd{call: c, reason: err})
		return
	}
	s.calls.all.Set(c.id, c)
	if n := s.core; n != nil && (s.calls.queue.Len() == 0 && s.hasRoom(n) || s.settled(&c.request)) {
		t.startCall(n, c)
	} else {
		c.place = s.calls.queue.PushBack(c.id)
	}
}

// settled says that a key has a value for ever, as far as the node knows, so that a put returns it.
func (s *Driver) settled(r *paxos.Request) bool {
	return s.core != nil && r.Kind == paxos.Put && len(r.Ties) == 0 && s.core.View().Final(r.Key) != nil
}

// startQueued starts the operations of queued calls while there is room.
func (t *task) startQueued(n *machine.Node) {
	s := t.store
	for s.calls.queue.Len() > 0 && s.hasRoom(n) {
		c := s.calls.all.Items[s.calls.queue.Front().Value.(paxos.OpID)]
		s.calls.queue.Remove(c.place)
		c.place = nil
		t.startCall(n, c)
	}
}

func (t *task) startCall(n *machine.Node, c *call) {
	out := &t.out
	before, key := len(out.Results), c.request.Key
	n.Start(t.at, c.id, c.request, out)
	if len(out.Results) > before && !out.Results[before].Mine {
		if e := out.Results[before].Entry; e != nil && len(e.Ties) == 0 { // the next one need not ask the node
			c.scope.Cache(paxos.Learned{Cluster: n.View().Config().Cluster, Key: key, Entry: e})
		}
	}
	c.request = paxos.Request{}
}

// remove removes a call and returns it.
func (s *Driver) remove(id paxos.OpID) *call {
	c := s.calls.all.Items[id]
	if c == nil {
		return nil
	}
	s.calls.all.Delete(id)
	if c.place != nil {
		s.calls.queue.Remove(c.place)
	}
	return c
}

// giveUp ends a call. If it has sent a change, the outcome is unknown.
func (s *Driver) giveUp(id paxos.OpID, reason error) {
	s.submit(input{do: func(t *task) { t.giveUp(id, reason) }}, false)
}

func (t *task) giveUp(id paxos.OpID, reason error) {
	s := t.store
	c := s.remove(id)
	if c == nil {
		return
	}
	if c.place == nil && s.core != nil {
		c.sent = s.core.Cancel(now(), id, &t.out)
	}
	t.results = append(t.results, callEnd{call: c, reason: reason})
}

// GivenUp returns the error for a put that is tied to something and was given up for a reason before
// anything was proposed, and counts it.
func (s *Driver) GivenUp(reason error) error { return s.account(&call{near: true}, reason) }

// account returns the error for a request that was given up, and counts it.
func (s *Driver) account(c *call, reason error) error {
	err := s.Unfinished(reason, c.near)
	switch {
	case c.sent:
		s.Stats.Indeterminate.Add(1)
		if c.releases { // programs written against c78995d test the error of a release for ErrNoQuorum
			return status.Indeterminate(err)
		}
		return status.Indeterminate(reason)
	case errors.Is(err, status.ErrNoQuorum):
		s.Stats.NoQuorum.Add(1)
	case errors.Is(err, context.DeadlineExceeded):
		s.Stats.Timeout.Add(1)
	}
	return err
}

// Unfinished returns the error for what was given up for a reason: the time may have been
// too short because there is no quorum for it. near says that it takes one that is connected to this node itself.
func (s *Driver) Unfinished(reason error, near bool) error {
	if errors.Is(reason, context.DeadlineExceeded) && !s.serves(near) {
		return fmt.Errorf("%w (%w)", status.ErrNoQuorum, reason)
	}
	return reason
}

// endCalls gives up the calls for which which returns true.
func (s *Driver) endCalls(reason error, which func(*call) bool) {
	s.submit(input{do: func(t *task) {
		for id, c := range maps.Clone(s.calls.all.Items) {
			if which(c) {
				t.giveUp(id, reason)
			}
		}
	}}, false)
}

// quorumLost ends the calls that do not wait for a new quorum, or, if near is set, those of them that take one
// that is connected to this node itself.
func (s *Driver) quorumLost(near bool) {
	s.endCalls(status.ErrNoQuorum, func(c *call) bool { return c.policy != Retry && (c.near || !near) })
}

// CancelCalls cancels all running calls of a scope.
func (s *Driver) CancelCalls(scope *Scope, reason error) {
	s.endCalls(reason, func(c *call) bool { return c.scope == scope })
}

// Begin submits a request to the state machine, and does not wait for its result. The caller must call Wait once.
// Operations reach the state machine in the order of the calls of Begin.
func (s *Driver) Begin(ctx context.Context, scope *Scope, r paxos.Request, p WithoutQuorum) *Operation {
	o := operationPool.Get().(*Operation)
	o.store, o.call = s, call{scope: scope, policy: p, request: r, end: o.wake}
	s.start(ctx, &o.call)
	return o
}

// Operation is a call whose result has not been collected yet. Operations are pooled.
type Operation struct {
	call
	store  *Driver
	done   chan struct{}
	result paxos.Result
	err    error
	// wake is the end function of every call that uses this Operation.
	wake func(paxos.Result, error)
}

var operationPool = sync.Pool{New: func() any {
	o := &Operation{done: make(chan struct{}, 1)}
	o.wake = func(r paxos.Result, err error) {
		o.result, o.err = r, err
		o.done <- struct{}{}
	}
	return o
}}

// Wait returns the result of the operation. If ctx is done first, it cancels the operation. o must not be used
// afterwards.
func (o *Operation) Wait(ctx context.Context) (paxos.Result, error) {
	if canceled := ctx.Done(); canceled == nil {
		<-o.done // a select costs more
	} else {
		select {
		case <-o.done:
		case <-canceled:
			o.store.giveUp(o.id, context.Cause(ctx))
			<-o.done
		}
	}
	result, err := o.result, o.err
	o.call, o.store, o.result, o.err = call{}, nil, paxos.Result{}, nil
	operationPool.Put(o)
	return result, err
}

// waiter waits for the end of a context, until it is released, which may happen before it
// begins to wait.
type waiter struct {
	mu   sync.Mutex
	done bool
	stop func() bool
}

// hold calls over when ctx ends, unless release comes first.
func (w *waiter) hold(ctx context.Context, over func()) {
	if ctx.Done() == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.done {
		w.stop = context.AfterFunc(ctx, over)
	}
}

func (w *waiter) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done = true
	if w.stop != nil {
		w.stop()
	}
}
