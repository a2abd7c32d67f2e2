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

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// WithoutQuorum is the policy of a request while there is no quorum.
type WithoutQuorum uint8

// The policies.
const (
	// Retry waits for a quorum until the request's timeout.
	Retry WithoutQuorum = iota
	// Return returns ErrNoQuorum.
	Return
)

// A call is a pending operation and the means to wake its caller.
type call struct {
	scope  *Scope
	policy WithoutQuorum
	// request is kept until the operation starts, and its key longer. Meanwhile queued is its
	// position in calls.queue.
	request paxos.Request
	queued  *list.Element
	id      paxos.OpID
	// sent records that a change was sent, so it may take effect even if this node stops.
	sent bool
	// direct records that the request needs a direct quorum.
	direct bool
	// isLocal records that an operation with the policy Return needs no quorum.
	isLocal bool
	// releases records that the request is a release.
	releases bool
	// complete wakes the caller. It is called once, without locks held, and must not block.
	complete func(paxos.Result, error)
}

// calls are the pending calls of a node. Driver.mu protects all fields but last.
type calls struct {
	all   containers.Map[paxos.OpID, *call]
	queue list.List // IDs of the calls whose operations have not started
	last  atomic.Uint64

	rttProbe rttProbe
}

// start submits a call, or completes it with an error if ctx is already done.
func (d *Driver) start(ctx context.Context, c *call) {
	c.request.Relayable = !slices.ContainsFunc(c.request.Ties, func(tie paxos.Tie) bool { return tie.Kind != paxos.TieTime && !d.listener.IsGeneration(tie) })
	c.direct, c.releases = c.request.NeedsDirectQuorum(), c.request.Kind == paxos.Release
	if ctx.Err() != nil {
		c.complete(paxos.Result{}, d.callError(c, context.Cause(ctx)))
		return
	}
	c.id = paxos.OpID(d.calls.last.Add(1))
	d.submit(input{call: c}, false)
}

// addCall registers a call, and starts its operation or queues it behind the concurrency limit. A
// local request bypasses the limit and needs no quorum.
func (b *batch) addCall(c *call) {
	d := b.driver
	err := d.Err()
	if err == nil {
		err = c.scope.Check()
	}
	c.isLocal = c.policy != Retry && d.isLocal(&c.request)
	if c.policy != Retry && !d.serves(c.direct) && !c.isLocal {
		err = status.ErrNoQuorum
	}
	if err != nil {
		b.completions = append(b.completions, completion{call: c, reason: err})
		return
	}
	d.calls.all.Set(c.id, c)
	if n := d.core; n != nil && (d.calls.queue.Len() == 0 && d.canStart(n) || d.isLocal(&c.request)) {
		b.startCall(n, c)
	} else {
		c.queued = d.calls.queue.PushBack(c.id)
	}
}

// isLocal reports whether r is a ReadLocal, or else a get or a put without ties of a key whose
// permanent value this node stores.
func (d *Driver) isLocal(r *paxos.Request) bool {
	returnsFinal := r.Kind == paxos.Get || r.Kind == paxos.Put && len(r.Ties) == 0
	return d.core != nil && (r.Kind == paxos.ReadLocal || returnsFinal && d.core.View().IsFinal(r.Key))
}

// startQueued starts queued calls up to the concurrency limit.
func (b *batch) startQueued(n *machine.Node) {
	d := b.driver
	d.updateRTTProbe(n)
	for d.calls.queue.Len() > 0 && d.canStart(n) {
		c := d.calls.all.Items[d.calls.queue.Front().Value.(paxos.OpID)]
		d.calls.queue.Remove(c.queued)
		c.queued = nil
		b.startCall(n, c)
	}
}

func (b *batch) startCall(n *machine.Node, c *call) {
	out := &b.out
	before, key := len(out.Results), c.request.Key
	n.Start(b.at, c.id, c.request, out)
	if len(out.Results) > before && !out.Results[before].Mine && c.request.Kind != paxos.ReadLocal {
		if e := out.Results[before].Entry; e != nil && len(e.Ties) == 0 { // later requests can then skip the state machine
			c.scope.Cache(paxos.Learned{Cluster: n.View().Config().Cluster, Key: key, Entry: e})
		}
	}
	c.request = paxos.Request{Key: key}
}

// removeCall removes and returns a pending call, or returns nil if it has already completed.
func (d *Driver) removeCall(id paxos.OpID) *call {
	c := d.calls.all.Items[id]
	if c == nil {
		return nil
	}
	d.calls.all.Delete(id)
	if c.queued != nil {
		d.calls.queue.Remove(c.queued)
	}
	return c
}

// cancelCall cancels a pending call. If the call has sent a change, its outcome is indeterminate.
func (d *Driver) cancelCall(id paxos.OpID, reason error) {
	d.submit(input{run: func(b *batch) { b.cancelCall(id, reason) }}, false)
}

func (b *batch) cancelCall(id paxos.OpID, reason error) {
	d := b.driver
	c := d.removeCall(id)
	if c == nil {
		return
	}
	if c.queued == nil && d.core != nil {
		if errors.Is(reason, context.DeadlineExceeded) && d.serves(c.direct) {
			reason = d.timeoutError(d.core.RoomWait(id), reason)
		}
		c.sent = d.core.Cancel(now(), id, &b.out)
	}
	b.completions = append(b.completions, completion{call: c, reason: reason})
}

// CanceledPutError returns the error of a tied put that was canceled before anything was proposed,
// and counts it in Stats.
func (d *Driver) CanceledPutError(reason error) error {
	return d.callError(&call{direct: true}, reason)
}

// callError returns the error of a rejected or canceled call, and counts it in Stats.
func (d *Driver) callError(c *call, reason error) error {
	err := d.CancellationError(reason, c.direct)
	switch {
	case c.sent:
		d.Stats.Indeterminate.Add(1)
		if c.releases { // programs written against release 0.2 test the error of a release for ErrNoQuorum
			return status.Indeterminate(err)
		}
		return status.Indeterminate(reason)
	case errors.Is(err, status.ErrNoQuorum):
		d.Stats.NoQuorum.Add(1)
	case errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, status.ErrFull):
		d.Stats.Timeout.Add(1)
	}
	return err
}

// CancellationError returns the error of a request that was canceled for a reason. It adds
// ErrNoQuorum to a timeout if there is no quorum. direct means that the request needs a direct
// quorum.
func (d *Driver) CancellationError(reason error, direct bool) error {
	if errors.Is(reason, context.DeadlineExceeded) && !d.serves(direct) {
		return fmt.Errorf("%w (%w)", status.ErrNoQuorum, reason)
	}
	return reason
}

// cancelMatching cancels the pending calls for which match returns true.
func (d *Driver) cancelMatching(reason error, match func(*call) bool) {
	d.submit(input{run: func(b *batch) {
		for id, c := range maps.Clone(d.calls.all.Items) {
			if match(c) {
				b.cancelCall(id, reason)
			}
		}
	}}, false)
}

// onQuorumLost cancels the calls that do not wait for a quorum. direct means that only the direct
// quorum was lost, so calls that can use relays continue. lastCall is the last one before the loss:
// addCall checks later ones, for which the quorum may be back.
func (d *Driver) onQuorumLost(direct bool, lastCall uint64) {
	d.cancelMatching(status.ErrNoQuorum, func(c *call) bool {
		return c.id <= paxos.OpID(lastCall) && c.policy != Retry && !c.isLocal && (c.direct || !direct)
	})
}

// requireDirectQuorum treats the calls in Output.Direct like those whose requests need a direct
// quorum.
func (b *batch) requireDirectQuorum() {
	d := b.driver
	for i := 0; i < len(b.out.Direct); i++ { // a cancellation starts the next operation on the key, which may be added
		if c := d.calls.all.Items[b.out.Direct[i]]; c != nil {
			c.direct = true
			if c.policy != Retry && !d.serves(true) {
				b.cancelCall(c.id, status.ErrNoQuorum)
			}
		}
	}
}

// CancelCalls cancels all running calls of a scope.
func (d *Driver) CancelCalls(scope *Scope, reason error) {
	d.cancelMatching(reason, func(c *call) bool { return c.scope == scope })
}

// Begin submits a request to the state machine, and does not wait for its result. The caller must
// call Wait once. Operations reach the state machine in the order of the calls of Begin.
func (d *Driver) Begin(ctx context.Context, scope *Scope, r *paxos.Request, p WithoutQuorum) *Operation {
	o := operationPool.Get().(*Operation)
	o.driver, o.scope, o.policy, o.request, o.complete = d, scope, p, *r, o.wake // Wait has cleared the rest
	o.unadmitted = r.Kind == paxos.Release || r.Kind == paxos.SurveyKeys
	if o.unadmitted {
		d.unadmitted.Add(1)
	}
	d.start(ctx, &o.call)
	return o
}

// Operation is a call whose result has not been collected yet. Operations are pooled.
type Operation struct {
	call
	driver *Driver
	done   chan struct{}
	result paxos.Result
	err    error
	// unadmitted records that the request counts in Driver.unadmitted.
	unadmitted bool
	// wake is the complete function of every call that uses this Operation.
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

// Wait returns the result of the operation. If ctx is done first, it cancels the operation. o must
// not be used afterwards.
func (o *Operation) Wait(ctx context.Context) (paxos.Result, error) {
	if canceled := ctx.Done(); canceled == nil {
		<-o.done // a select costs more
	} else {
		select {
		case <-o.done:
		case <-canceled:
			o.driver.cancelCall(o.id, context.Cause(ctx))
			<-o.done
		}
	}
	if o.unadmitted {
		o.driver.unadmitted.Add(-1)
	}
	result, err := o.result, o.err
	o.call, o.driver, o.result, o.err = call{}, nil, paxos.Result{}, nil
	operationPool.Put(o)
	return result, err
}

// contextHook is a context.AfterFunc that may be released before it is registered.
type contextHook struct {
	mu   sync.Mutex
	done bool
	stop func() bool
}

// register arranges for f to be called when ctx is done, unless release is called first.
func (w *contextHook) register(ctx context.Context, f func()) {
	if ctx.Done() == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.done {
		w.stop = context.AfterFunc(ctx, f)
	}
}

func (w *contextHook) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done = true
	if w.stop != nil {
		w.stop()
	}
}
