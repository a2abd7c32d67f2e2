package driver

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/peers"
	"github.com/paxoskv/paxoskv/internal/status"
)

// combiner has what the node of the protocol is to be told next. Whoever adds an input while nobody
// drives the node does so, with all that has gathered: a caller, or the reader of a connection.
// What comes meanwhile is for the next one.
type combiner struct {
	mu     sync.Mutex
	queue  []input
	active bool
	// messages is how many are in the queue. While there are many, readers wait for room.
	messages int
	notFull  sync.Cond
	// calls is how many requests are in the queue. yields is whoever drives, while it lets callers go first. Once there
	// are enough requests, the caller who added the last one takes over.
	calls, wantCalls int
	yielder          *batch
	// noYieldUntil is until when nobody is let go first, by latency.Now, and times is how much longer that is than they took.
	// Only whoever drives uses these.
	noYieldUntil, backoff time.Duration
	ticks                 tickSchedule
}

// input is one of three: a request that begins, messages, or a function that is called with the
// store's mu held.
type input struct {
	call    *call
	envs    []paxos.Envelope
	decoder *codec.Decoder // to be used again when these envs have been handled; nil if others follow
	run     func(t *batch)
}

const (
	// maxInputMessages is how many messages an input has at most, and gatherMost how many may gather: no
	// request waits for more of them.
	maxInputMessages  = 64
	maxQueuedMessages = 256
	// maxCombinerTurns is how often somebody drives who has other things to do.
	maxCombinerTurns = 8
	// yieldThreshold is how many running requests are many, and shareLeast how many of them are worth a frame of their own.
	yieldThreshold = 4
	minBatchCalls  = 16
	// maxYieldTime is how long callers take at most who go first. If it was longer, the system may have run another
	// program meanwhile, and nobody goes first for as long again. If that happens often, this program computes
	// something else: nobody goes first for up to aloneMost times as long, which costs a hundredth of the time.
	maxYieldTime    = time.Millisecond
	maxYieldBackoff = 100
)

// underLoad says whether many requests are running.
func (d *Driver) underLoad() bool { return d.inFlightBytes.Load() > yieldThreshold*callBytes }

// batchTarget is how many requests are to gather for a frame: none if few are running, otherwise half of them. If all left
// together, this node and its peers would take turns, and each would be idle while the other works.
func (d *Driver) batchTarget() int {
	if !d.underLoad() {
		return 0
	}
	return max(int(d.inFlightBytes.Load()/callBytes/2), minBatchCalls)
}

// submit gives the node an input. more says that another one follows at once.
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
		if c.calls++; c.yielder != nil && c.calls >= c.wantCalls {
			c.yielder, combines = nil, true
		}
	}
	c.active = c.active || combines
	c.mu.Unlock()
	if combines {
		d.combine()
	}
}

// combine gives the node what has gathered. Then others may drive, while this one writes a frame for each
// peer and tells callers. It goes on until nothing is left, unless it has done so for long, or is about
// to call something that may take its time: then another goroutine goes on.
func (d *Driver) combine() {
	b := batchPool.Get().(*batch)
	b.driver = d
	for turn := 1; d.combiner.takeBatch(b, d.batchTarget()); turn++ {
		for next := 0; next < len(b.inputs); {
			next = b.step(next)
		}
		b.enqueueMessages()
		left := d.combiner.release()
		d.peers.Flush()
		if left && (turn == maxCombinerTurns || b.hasCallbacks()) {
			go d.submit(input{}, false)
			left = false
		}
		if b.finish(); !left || !d.combiner.tryAcquire() {
			break
		}
	}
	b.driver = nil
	batchPool.Put(b)
}

// takeBatch gives a task what has gathered. Callers who are ready to run add their requests first, until there are enough,
// so that they share frames. It returns false if one of them drives now.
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

// recordYield decides until when nobody goes first, after others did.
func (c *combiner) recordYield(began, ended time.Duration) {
	if took := ended - began; took > maxYieldTime {
		c.backoff = min(2*c.backoff+1, maxYieldBackoff)
		c.noYieldUntil = ended + c.backoff*took
	} else {
		c.backoff /= 2
	}
}

// release lets others drive, and returns whether something has gathered.
func (c *combiner) release() (left bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.active = false
	return len(c.queue) > 0
}

// tryAcquire lets the caller drive if something has gathered, and nobody else does.
func (c *combiner) tryAcquire() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	begins := !c.active && len(c.queue) > 0
	c.active = c.active || begins
	return begins
}

// step gives the node an input, if there is one yet.
func (d *Driver) step(f func(n *machine.Node, out *paxos.Output)) {
	d.submit(input{run: func(b *batch) {
		if n := d.core; n != nil {
			f(n, &b.out)
		}
	}}, false)
}

// stepAndWait is step for callers who need what f finds out. They must not hold a lock that a step needs.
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

// step gives the node the inputs from one on, and returns where to go on. If the node panics, it is not used
// any more, and the store ends.
func (b *batch) step(first int) (next int) {
	d := b.driver
	d.mu.Lock()
	defer d.mu.Unlock()
	defer func() {
		if r := recover(); r != nil {
			reason := fmt.Errorf("a panic in a step of the protocol: %v", r)
			d.dropMachine(reason)
			b.out = paxos.Output{}
			stack := string(debug.Stack())
			b.callbacks = append(b.callbacks, func() {
				d.Logger().Error(reason.Error(), "stack", stack)
				d.Fail(reason)
			})
		}
	}()
	b.next, b.at = never, now()
	for next = first; next < len(b.inputs); {
		in := &b.inputs[next]
		next++
		switch {
		case in.call != nil:
			b.addCall(in.call)
		case in.run != nil:
			in.run(b)
			b.at = now()
		case d.core != nil:
			for i := range in.envs {
				b.onMessage(d.core, &in.envs[i])
			}
		}
		if in.decoder != nil {
			decoders.Put(in.decoder)
		}
		b.collectResults() // a later input may give up a request that has its result
	}
	if n := d.core; n != nil {
		b.afterSteps(n)
	}
	return next
}

// collectResults takes the requests that have their results.
func (b *batch) collectResults() {
	for _, r := range b.out.Results {
		if c := b.driver.removeCall(r.Op); c != nil {
			b.completions = append(b.completions, completion{call: c, result: r})
		}
	}
	b.out.Results = b.out.Results[:0]
}

// afterSteps does what has to be in the order of the steps.
func (b *batch) afterSteps(n *machine.Node) {
	d := b.driver
	b.startQueued(n)
	b.collectResults()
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
	b.next = n.Next()
}

// onMessage gives a message to the protocol, which ignores answers to questions that it did not ask.
func (b *batch) onMessage(n *machine.Node, env *paxos.Envelope) {
	d := b.driver
	if d.replies.route(env) {
		return
	}
	switch m := env.Body.(type) {
	case paxos.Hello:
		if !n.View().Quorum() {
			b.callbacks = append(b.callbacks, d.refresh) // this may be what it lacks
		}
	case paxos.Links:
		// Without Links nobody knows through which relay a message came. Members find each other all the same, but
		// no answer finds its way to a node without a seat. So that one must not count on relays.
		if !n.View().Config().Has(d.Self()) && !d.peers.Transport().Features().Links {
			return
		}
	case paxos.Nack:
		// If the refusal names the put's own ballot, its prepare arrived twice because
		// the first answer was slow. There is no competing put.
		if m.Promised != m.Ballot {
			d.Stats.Nacks.Add(1)
		}
	}
	if _, isReply := paxos.ForProposer(env.Body); !isReply && n.Backlog() >= machine.MaxBacklog && !n.Stalled() { // a stalled node selects what it drops
		d.Stats.Dropped.Add(1)
		return
	}
	if x := d.tracer.Load(); x != nil && env.From.Name != d.name {
		x.Received(env)
	}
	n.Step(b.at, *env, &b.out)
	if _, hello := env.Body.(paxos.Hello); hello {
		d.syncCapabilities(n.View(), env.From.Name)
	}
}

// never is a time that does not come.
const never = peers.Never

// tickSchedule is when the node of the protocol is ticked. Only whoever drives it uses this.
type tickSchedule struct {
	next  int64 // by monotonic
	timer *time.Timer
}

// schedule has the node ticked at a time, or before.
func (c *tickSchedule) schedule(now, at int64) {
	if at < c.next {
		c.next = at
		c.timer.Reset(time.Duration(max(at-now, 1)) * time.Millisecond)
	}
}

// tick gives the node the time.
func (d *Driver) tick() {
	clocks, _ := d.Clocks.Offsets()
	d.submit(input{run: func(b *batch) {
		d.combiner.ticks.next = never
		if n := d.core; n != nil {
			n.Clocks(clocks)
			n.Tick(now(), &b.out)
		}
	}}, false)
}

func now() int64 { return time.Now().UnixMilli() }

// monotonic is a clock in milliseconds that only goes forward.
func monotonic() int64 { return status.Monotonic().Milliseconds() }

// uptime is for how many milliseconds the replica has run, whatever the time of day does.
func (d *Driver) uptime() int64 { return monotonic() - d.startedAt.Load() }

// wakeUp signals a channel with a buffer of one, unless a signal is already pending.
func wakeUp(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
