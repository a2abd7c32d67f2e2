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

// driver has what the node of the protocol is to be told next. Whoever adds an input while nobody
// drives the node does so, with all that has gathered: a caller, or the reader of a connection.
// What comes meanwhile is for the next one.
type driver struct {
	mu     sync.Mutex
	queue  []input
	driven bool
	// messages is how many are in the queue. While there are many, readers wait for room.
	messages int
	room     sync.Cond
	// calls is how many requests are in the queue. yields is whoever drives, while it lets callers go first. Once there
	// are enough requests, the caller who added the last one takes over.
	calls, enough int
	yields        *task
	// alone is until when nobody is let go first, by latency.Now, and times is how much longer that is than they took.
	// Only whoever drives uses these.
	alone, times time.Duration
	clock        timetable
}

// input is one of three: a request that begins, messages, or a function that is called with the
// store's mu held.
type input struct {
	call *call
	envs []paxos.Envelope
	from *codec.Decoder // to be used again when these envs have been handled; nil if others follow
	do   func(t *task)
}

const (
	// pieceMost is how many messages an input has at most, and gatherMost how many may gather: no
	// request waits for more of them.
	pieceMost  = 64
	gatherMost = 256
	// turnsMost is how often somebody drives who has other things to do.
	turnsMost = 8
	// busy is how many running requests are many, and shareLeast how many of them are worth a frame of their own.
	busy       = 4
	shareLeast = 16
	// othersMost is how long callers take at most who go first. If it was longer, the system may have run another
	// program meanwhile, and nobody goes first for as long again. If that happens often, this program computes
	// something else: nobody goes first for up to aloneMost times as long, which costs a hundredth of the time.
	othersMost = time.Millisecond
	aloneMost  = 100
)

// crowded says whether many requests are running.
func (s *Driver) crowded() bool { return s.underWay.Load() > busy*callBytes }

// share is how many requests are to gather for a frame: none if few are running, otherwise half of them. If all left
// together, this node and its peers would take turns, and each would be idle while the other works.
func (s *Driver) share() int {
	if !s.crowded() {
		return 0
	}
	return max(int(s.underWay.Load()/callBytes/2), shareLeast)
}

// submit gives the node an input. more says that another one follows at once.
func (s *Driver) submit(in input, more bool) {
	d := &s.driver
	d.mu.Lock()
	d.queue = append(d.queue, in)
	d.messages += len(in.envs)
	for d.driven && (more || in.from != nil) && d.messages > gatherMost {
		d.room.Wait()
	}
	drives := !d.driven && (!more || d.messages > gatherMost)
	if in.call != nil {
		if d.calls++; d.yields != nil && d.calls >= d.enough {
			d.yields, drives = nil, true
		}
	}
	d.driven = d.driven || drives
	d.mu.Unlock()
	if drives {
		s.drive()
	}
}

// drive gives the node what has gathered. Then others may drive, while this one writes a frame for each
// peer and tells callers. It goes on until nothing is left, unless it has done so for long, or is about
// to call something that may take its time: then another goroutine goes on.
func (s *Driver) drive() {
	t := tasks.Get().(*task)
	t.store = s
	for turn := 1; s.driver.take(t, s.share()); turn++ {
		for next := 0; next < len(t.inputs); {
			next = t.step(next)
		}
		t.mail()
		left := s.driver.rest()
		s.peers.Flush()
		if left && (turn == turnsMost || t.calls()) {
			go s.submit(input{}, false)
			left = false
		}
		if t.finish(); !left || !s.driver.begin() {
			break
		}
	}
	t.store = nil
	tasks.Put(t)
}

// take gives a task what has gathered. Callers who are ready to run add their requests first, until there are enough,
// so that they share frames. It returns false if one of them drives now.
func (d *driver) take(t *task, enough int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for more := true; more && d.calls < enough; {
		before, began := len(d.queue), status.Monotonic()
		if began < d.alone {
			break
		}
		d.yields, d.enough = t, enough
		d.mu.Unlock()
		runtime.Gosched()
		d.mu.Lock()
		if d.yields != t {
			return false
		}
		d.yields = nil
		d.wentFirst(began, status.Monotonic())
		more = before < len(d.queue) && len(d.queue) < gatherMost
	}
	if d.messages > gatherMost {
		d.room.Broadcast()
	}
	t.inputs, d.queue = d.queue, t.inputs
	d.messages, d.calls = 0, 0
	return true
}

// wentFirst decides until when nobody goes first, after others did.
func (d *driver) wentFirst(began, ended time.Duration) {
	if took := ended - began; took > othersMost {
		d.times = min(2*d.times+1, aloneMost)
		d.alone = ended + d.times*took
	} else {
		d.times /= 2
	}
}

// rest lets others drive, and returns whether something has gathered.
func (d *driver) rest() (left bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.driven = false
	return len(d.queue) > 0
}

// begin lets the caller drive if something has gathered, and nobody else does.
func (d *driver) begin() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	begins := !d.driven && len(d.queue) > 0
	d.driven = d.driven || begins
	return begins
}

// step gives the node an input, if there is one yet.
func (s *Driver) step(f func(n *machine.Node, out *paxos.Output)) {
	s.submit(input{do: func(t *task) {
		if n := s.core; n != nil {
			f(n, &t.out)
		}
	}}, false)
}

// await is step for callers who need what f finds out. They must not hold a lock that a step needs.
func (s *Driver) await(f func(n *machine.Node, out *paxos.Output)) {
	done := make(chan struct{})
	s.submit(input{do: func(t *task) {
		defer close(done) // even if f panics
		if n := s.core; n != nil {
			f(n, &t.out)
		}
	}}, false)
	<-done
}

// step gives the node the inputs from one on, and returns where to go on. If the node panics, it is not used
// any more, and the store ends.
func (t *task) step(first int) (next int) {
	s := t.store
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() {
		if r := recover(); r != nil {
			reason := fmt.Errorf("a panic in a step of the protocol: %v", r)
			s.retire(reason)
			t.out = paxos.Output{}
			stack := string(debug.Stack())
			t.ends = append(t.ends, func() {
				s.Logger().Error(reason.Error(), "stack", stack)
				s.Fail(reason)
			})
		}
	}()
	t.next, t.at = never, now()
	for next = first; next < len(t.inputs); {
		in := &t.inputs[next]
		next++
		switch {
		case in.call != nil:
			t.begin(in.call)
		case in.do != nil:
			in.do(t)
			t.at = now()
		case s.core != nil:
			for i := range in.envs {
				t.message(s.core, &in.envs[i])
			}
		}
		if in.from != nil {
			decoders.Put(in.from)
		}
		t.collect() // a later input may give up a request that has its result
	}
	if n := s.core; n != nil {
		t.settle(n)
	}
	return next
}

// collect takes the requests that have their results.
func (t *task) collect() {
	for _, r := range t.out.Results {
		if c := t.store.remove(r.Op); c != nil {
			t.results = append(t.results, callEnd{call: c, result: r})
		}
	}
	t.out.Results = t.out.Results[:0]
}

// settle does what has to be in the order of the steps.
func (t *task) settle(n *machine.Node) {
	s := t.store
	t.startQueued(n)
	t.collect()
	if len(t.out.Monitors) > 0 {
		s.watch(t.out.Monitors)
	}
	if r := n.View().Relays(); r != s.relays.Load() {
		s.relays.Store(r)
	}
	if s.disk != nil {
		s.disk.followMember(n)
	}
	if s.disk != nil && n.Backlog() > 0 {
		wakeUp(s.disk.wake)
	}
	t.next = n.Next()
}

// message gives a message to the protocol, which ignores answers to questions that it did not ask.
func (t *task) message(n *machine.Node, env *paxos.Envelope) {
	s := t.store
	if s.inspections.answered(env) {
		return
	}
	switch m := env.Body.(type) {
	case paxos.Hello:
		if !n.View().Quorum() {
			t.ends = append(t.ends, s.refresh) // this may be what it lacks
		}
	case paxos.Links:
		// Without Links nobody knows through which relay a message came. Members find each other all the same, but
		// no answer finds its way to a node without a seat. So that one must not count on relays.
		if !n.View().Config().Has(s.Self()) && !s.peers.Transport().Features().Links {
			return
		}
	case paxos.Nack:
		// If the refusal names the put's own ballot, its prepare arrived twice because
		// the first answer was slow. There is no competing put.
		if m.Promised != m.Ballot {
			s.Stats.Nacks.Add(1)
		}
	}
	if _, answer := paxos.ForProposer(env.Body); !answer && n.Backlog() >= machine.MaxBacklog && !n.Stalled() { // a stalled node selects what it drops
		s.Stats.Dropped.Add(1)
		return
	}
	if x := s.tracer.Load(); x != nil && env.From.Name != s.name {
		x.Received(env)
	}
	n.Step(t.at, *env, &t.out)
	if _, hello := env.Body.(paxos.Hello); hello {
		s.syncCapabilities(n.View(), env.From.Name)
	}
}

// never is a time that does not come.
const never = peers.Never

// timetable is when the node of the protocol is ticked. Only whoever drives it uses this.
type timetable struct {
	next  int64 // by monotonic
	timer *time.Timer
}

// plan has the node ticked at a time, or before.
func (c *timetable) plan(now, at int64) {
	if at < c.next {
		c.next = at
		c.timer.Reset(time.Duration(max(at-now, 1)) * time.Millisecond)
	}
}

// tick gives the node the time.
func (s *Driver) tick() {
	clocks, _ := s.Clocks.Offsets()
	s.submit(input{do: func(t *task) {
		s.driver.clock.next = never
		if n := s.core; n != nil {
			n.Clocks(clocks)
			n.Tick(now(), &t.out)
		}
	}}, false)
}

func now() int64 { return time.Now().UnixMilli() }

// monotonic is a clock in milliseconds that only goes forward.
func monotonic() int64 { return status.Monotonic().Milliseconds() }

// up is for how many milliseconds the replica has run, whatever the time of day does.
func (s *Driver) up() int64 { return monotonic() - s.begun.Load() }

// wakeUp signals a channel with a buffer of one, unless a signal is already pending.
func wakeUp(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
