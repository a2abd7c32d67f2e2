package driver

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// combiner serializes inputs to the state machine by flat combining. A goroutine (an API caller or
// a connection reader) enqueues its input and, if no other goroutine is combining, runs the whole
// queue as one batch. Inputs that arrive during a batch go into the next one. Having no dedicated
// goroutine saves a scheduler handoff on every request.
type combiner struct {
	mu     sync.Mutex
	queue  []input
	active bool
	// messages is the number of queued messages. While it exceeds maxQueuedMessages, readers wait
	// on notFull.
	messages int
	notFull  sync.Cond
	// calls is the number of queued requests. yielder is the batch of the combining goroutine while
	// that yields to other callers. When calls reaches wantCalls, the caller that added the last
	// request takes over.
	calls, wantCalls int
	yielder          *batch
	// noYieldUntil is when yielding resumes, by status.Monotonic. backoff is the length of that
	// pause as a multiple of the slow yield that caused it.
	noYieldUntil, backoff time.Duration
	// Only the combining goroutine uses the following fields.
	ticks  tickSchedule
	pacing pacing
}

// An input is a new call, a slice of received messages, or a function that runs with Driver.mu
// held. The zero input only triggers a batch.
type input struct {
	call    *call
	envs    []paxos.Envelope
	decoder *codec.Decoder // returned to its pool after envs are handled; nil if more of its messages follow
	run     func(t *batch)
}

const (
	// maxInputMessages is the most messages in one input. Larger frames are split.
	maxInputMessages = 64
	// maxQueuedMessages is the queue length, in messages, above which readers wait. It bounds the
	// delay of a request.
	maxQueuedMessages = 256
	// maxCombinerBatches is how many batches one goroutine runs before it returns to its own work.
	maxCombinerBatches = 8
	// yieldThreshold is the number of requests in flight from which the combining goroutine yields
	// to callers.
	yieldThreshold = 4
	// minBatchCalls is the smallest number of requests that justifies a frame of its own under
	// load.
	minBatchCalls = 16
	// maxYieldTime is the longest yield that does not count as slow.
	maxYieldTime = time.Millisecond
	// maxYieldBackoff bounds combiner.backoff, so that persistently slow yields cost about 1% of
	// the time.
	maxYieldBackoff = 100
)

// load approximates the number of requests in flight. A large one counts as several.
func (d *Driver) load() int { return d.inFlight.Used()/callBytes + int(d.unadmitted.Load()) }

// underLoad reports whether enough requests are in flight for yielding to pay off.
func (d *Driver) underLoad() bool { return d.load() >= yieldThreshold }

// batchTarget returns how many requests to batch into one frame: none under low load, otherwise
// half of those in flight. If all were sent together, this node and its peers would alternate, each
// idle while the other works.
func (d *Driver) batchTarget() int {
	if !d.underLoad() {
		return 0
	}
	return max(d.load()/2, minBatchCalls)
}

// submit enqueues an input, and runs the queue unless another goroutine does. more announces that
// another input follows immediately, so the queue need not run yet.
func (d *Driver) submit(in input, more bool) {
	c := &d.combiner
	c.mu.Lock()
	c.queue = append(c.queue, in)
	c.messages += len(in.envs)
	for c.active && (more || in.decoder != nil) && c.messages > maxQueuedMessages {
		c.notFull.Wait()
	}
	combines := !c.active && (!more || c.messages > maxQueuedMessages)
	if in.call != nil {
		c.calls++
		if c.yielder != nil && c.calls >= c.wantCalls {
			c.yielder, combines = nil, true
		}
	}
	c.active = c.active || combines
	c.mu.Unlock()
	if combines {
		d.combine()
	}
}

// combine runs the queued inputs as a batch. It then releases the combiner, so that the next batch
// can start while it writes one frame per peer and wakes the callers. It repeats until the queue is
// empty. It hands the queue to a new goroutine after maxCombinerBatches batches, and before a
// callback that may block.
func (d *Driver) combine() {
	b := batchPool.Get().(*batch)
	b.driver = d
	for batches := 1; d.combiner.takeBatch(b, d.batchTarget()); batches++ {
		for next := 0; next < len(b.inputs); {
			next = b.step(next)
		}
		b.enqueueMessages()
		left := d.combiner.release()
		d.peers.Flush()
		if left && (batches == maxCombinerBatches || b.hasCallbacks()) {
			go d.submit(input{}, false)
			left = false
		}
		b.finish()
		if !left || !d.combiner.tryAcquire() {
			break
		}
	}
	b.driver = nil
	batchPool.Put(b)
}

// takeBatch moves the queued inputs into b. It first yields to runnable callers until wantCalls
// requests are queued, so that they share frames. It returns false if one of those callers has
// taken over.
func (c *combiner) takeBatch(b *batch, wantCalls int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for more := true; more && c.calls < wantCalls; {
		before, began := len(c.queue), status.Monotonic()
		if began < c.noYieldUntil {
			break
		}
		c.yielder, c.wantCalls = b, wantCalls
		c.mu.Unlock()
		runtime.Gosched()
		c.mu.Lock()
		if c.yielder != b {
			return false
		}
		c.yielder = nil
		c.recordYield(began, status.Monotonic())
		more = before < len(c.queue) && len(c.queue) < maxQueuedMessages
	}
	if c.messages > maxQueuedMessages {
		c.notFull.Broadcast()
	}
	b.inputs, c.queue = c.queue, b.inputs
	c.messages, c.calls = 0, 0
	return true
}

// recordYield suspends yielding after a slow yield, with exponential backoff. One slow yield may
// mean that the OS ran another process. Frequent ones mean that this program has other CPU-bound
// goroutines.
func (c *combiner) recordYield(began, ended time.Duration) {
	if took := ended - began; took > maxYieldTime {
		c.backoff = min(2*c.backoff+1, maxYieldBackoff)
		c.noYieldUntil = ended + c.backoff*took
	} else {
		c.backoff /= 2
	}
}

// release lets another goroutine combine, and reports whether inputs are queued.
func (c *combiner) release() (left bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.active = false
	return len(c.queue) > 0
}

// tryAcquire makes the caller the combining goroutine if inputs are queued and no other goroutine
// is combining.
func (c *combiner) tryAcquire() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	begins := !c.active && len(c.queue) > 0
	c.active = c.active || begins
	return begins
}

// step submits f as an input, and may return before f has run. f is skipped if there is no state
// machine.
func (d *Driver) step(f func(n *machine.Node, out *paxos.Output)) {
	d.submit(input{run: func(b *batch) {
		if n := d.core; n != nil {
			f(n, &b.out)
		}
	}}, false)
}

// stepAndWait is step, but returns only after f has run or been skipped. The caller must not hold a
// lock that a step needs.
func (d *Driver) stepAndWait(f func(n *machine.Node, out *paxos.Output)) {
	done := make(chan struct{})
	d.submit(input{run: func(b *batch) {
		defer close(done) // even if f panics
		if n := d.core; n != nil {
			f(n, &b.out)
		}
	}}, false)
	<-done
}

// step passes the inputs from index first to the state machine, and returns the index of the next
// input. If the state machine panics, it is dropped and the driver stops; the remaining inputs
// still run, so that their callers return.
func (b *batch) step(first int) (next int) {
	d := b.driver
	d.mu.Lock()
	defer d.mu.Unlock()
	defer func() {
		if r := recover(); r != nil {
			reason := fmt.Errorf("panic in the protocol state machine: %v", r)
			d.dropMachine(reason)
			b.out = paxos.Output{}
			stack := string(debug.Stack())
			b.callbacks = append(b.callbacks, func() {
				d.Logger().Error("panic in the protocol state machine", "panic", fmt.Sprint(r), "stack", stack)
				d.Fail(reason)
			})
		}
	}()
	b.next = never
	b.readClocks()
	for next = first; next < len(b.inputs); {
		in := &b.inputs[next]
		next++
		switch {
		case in.call != nil:
			b.addCall(in.call)
		case in.run != nil:
			in.run(b)
			b.readClocks()
		case d.core != nil:
			for i := range in.envs {
				b.onMessage(d.core, &in.envs[i])
			}
		}
		if in.decoder != nil {
			decoders.Put(in.decoder)
		}
		b.collectResults() // a later input might otherwise cancel a call that has its result
	}
	if n := d.core; n != nil {
		b.afterSteps(n)
	}
	return next
}

// readClocks sets the time of the following steps.
func (b *batch) readClocks() {
	b.at = now()
	if d := b.driver; d.core != nil {
		d.observer.SetElapsed(monotonic())
	}
}

// collectResults moves the calls that have a result from the pending calls to the batch.
func (b *batch) collectResults() {
	for _, r := range b.out.Results {
		switch c := b.driver.removeCall(r.Op); {
		case c == nil:
		case r.Kind == paxos.Full:
			b.completions = append(b.completions, completion{call: c, reason: b.driver.refuse()})
		case r.Kind == paxos.Refused:
			c.sent = r.Sent
			b.completions = append(b.completions, completion{call: c, reason: olderClusterError(b.driver.core.View())})
		case r.Kind == paxos.Damaged:
			c.sent = r.Sent
			b.completions = append(b.completions, completion{call: c, reason: c.scope.Damaged(c.request.Key, r)})
		default:
			b.completions = append(b.completions, completion{call: c, result: r})
		}
	}
	b.out.Results = b.out.Results[:0]
}

// afterSteps handles the outputs that must stay in step order, and so under Driver.mu.
func (b *batch) afterSteps(n *machine.Node) {
	d := b.driver
	b.startQueued(n)
	b.requireDirectQuorum()
	b.collectResults()
	b.deliverNotices()
	if len(b.out.Monitors) > 0 {
		d.updateMonitor(b.out.Monitors)
	}
	if r := n.View().Relays(); r != d.relays.Load() {
		d.relays.Store(r)
	}
	if d.disk != nil {
		d.disk.followMember(n)
	}
	if d.disk != nil && n.Backlog() > 0 {
		wakeUp(d.disk.wake)
	}
	b.measureIfDue(n.View())
	b.next = n.Next()
}

// onMessage passes a received message to the state machine, or to the MemberQuery that it answers.
// The state machine ignores replies to requests that it did not send.
func (b *batch) onMessage(n *machine.Node, env *paxos.Envelope) {
	d := b.driver
	if d.replies.route(env) {
		return
	}
	switch m := env.Body.(type) {
	case paxos.Hello:
		if !n.View().Quorum() {
			b.callbacks = append(b.callbacks, d.refresh) // this peer may complete the quorum
		}
	case paxos.Links:
		// A transport without Features.Frames does not report the relay that a message came
		// through. Members still find each other, but a reply cannot be routed back to a spare, so
		// a spare must not use relays.
		if !n.View().Config().Has(d.Self()) && !d.peers.Transport().Features().Frames {
			return
		}
	case paxos.Nack:
		// If the nack names the put's own ballot, its prepare was resent after a slow reply. That
		// is not contention.
		if m.Promised != m.Ballot {
			d.Stats.Nacks.Add(1)
		}
	}
	if n.Backlog() >= machine.MaxBacklog && !n.Stalled() { // a stalled node selects what it drops
		if !passesFullBacklog(env.Body) {
			d.Stats.Dropped.Add(1)
			return
		}
	}
	if x := d.tracer.Load(); x != nil && env.From.Name != d.name {
		x.Received(env)
	}
	results := len(b.out.Results)
	n.Step(b.at, *env, &b.out)
	if _, vote := env.Body.(paxos.Accepted); vote && len(b.out.Results) > results && d.disk == nil {
		d.combiner.pacing.fastest = env.From.Name
	}
	if _, hello := env.Body.(paxos.Hello); hello {
		d.syncCapabilities(n.View(), env.From.Name)
	}
}

// passesFullBacklog reports whether a node whose backlog of writes is full still handles a message.
// The messages for the proposer and the replies to heartbeats complete work that is already
// admitted.
func passesFullBacklog(b paxos.Body) bool {
	_, isHeartbeatReply := b.(paxos.HeartbeatReply)
	return isHeartbeatReply || paxos.SpecOf(b).Receiver.Includes(paxos.Proposer)
}

// never is a time that is never reached.
const never = peers.Never

// tickSchedule is the timer of the state machine's next tick. Only the combining goroutine uses it.
type tickSchedule struct {
	next  int64 // by monotonic
	timer *time.Timer
}

// schedule requests a tick no later than at.
func (c *tickSchedule) schedule(now, at int64) {
	if at < c.next {
		c.next = at
		c.timer.Reset(time.Duration(max(at-now, 1)) * time.Millisecond)
	}
}

// tick passes the current time and the members' clock offsets to the state machine.
func (d *Driver) tick() {
	clocks, _ := d.Clocks.Estimates()
	d.submit(input{run: func(b *batch) {
		d.combiner.ticks.next = never
		if n := d.core; n != nil {
			if n.View().Config().Epoch == 0 { // a bootstrap must not start on outdated information
				d.syncUnconnected(n, &b.out)
			}
			n.Clocks(clocks)
			n.Tick(now(), &b.out)
		}
	}}, false)
}

// now returns the time of day in Unix milliseconds.
func now() int64 { return time.Now().UnixMilli() }

// monotonic returns the monotonic time in milliseconds.
func monotonic() int64 { return status.Monotonic().Milliseconds() }

// uptime returns how long the state machine has run, in milliseconds of monotonic time.
func (d *Driver) uptime() int64 { return monotonic() - d.startedAt.Load() }

// wakeUp signals a channel with a buffer of one, unless a signal is already pending.
func wakeUp(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
