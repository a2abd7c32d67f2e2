package messages

import (
	"context"
	"iter"
	"math"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// PollOverlap is how far before the previous poll a partial one begins, because a message commits
// after its time. It is short, because each poll lists the waiting messages again.
const PollOverlap = 10 * time.Second

const (
	// maxChecks limits the reads and swaps that a Feeder has in flight.
	maxChecks = 128
	// maxWaiting limits the messages that wait for a time or a predecessor. Polls find the others
	// again.
	maxWaiting = 1 << 20
	// refillAfter is the number of attempts after which a poll returns to the messages for which an
	// earlier one had no room.
	refillAfter = maxEntityQueued / 2
	// maxRefillSkips ends that listing, so that the backlog of one entity is not listed whole for
	// each part. Full polls find the messages of other entities behind it.
	maxRefillSkips = maxEntityQueued / 4
	// firstTime is where a full poll begins.
	firstTime = 1
	// nothingSkipped is the value of Feeder.skippedAt while no message has lacked room.
	nothingSkipped = entitykey.MaxTime + 1
)

// Source is the part of a Store that a Feeder uses.
type Source interface {
	List(ctx context.Context, from, to int64, isWanted func(Ticket) bool) iter.Seq2[Ticket, error]
	Check(ctx context.Context, t Ticket, ended Ended) (Stored, Outcome)
	BackOff(ctx context.Context, t Ticket, cause string) Outcome
	WatchEnds() Ends
}

// Host runs the entities of a Feeder, which calls it without a lock.
type Host interface {
	// Locate reports whether the messages of an entity are this host's task, and whether its
	// instance is running.
	Locate(id string) (isLocal, isRunning bool)
	// Attempt passes a message to its entity, and waits for the result. The instance checks the
	// message itself, so one that is passed too often or too early is harmless.
	Attempt(t Ticket, ended Ended) Outcome
}

// Feeder passes messages to their entities once they can run. It keeps only their keys, and the
// store has all that it forgets.
type Feeder struct {
	ctx    context.Context
	source Source
	host   Host
	ends   Ends
	// checks has an element for each read or swap in flight.
	checks chan struct{}
	// maxWaiting is that constant, unless a test lowers it.
	maxWaiting int

	// mu protects the following fields. It may be taken while the host's mutex is held.
	mu sync.Mutex
	// known has the messages in queues, and the waiting ones.
	known  map[Ticket]*message
	queues queues
	// followers has the messages that wait for each predecessor, and unwatched the predecessors
	// that are being added to ends.
	followers map[Ticket]*followers
	unwatched []Ticket
	// polls counts the polls that have begun.
	polls uint32
	// skippedAt is the earliest time of a message that has lacked room, and sinceSkip counts the
	// attempts that have ended since a poll has last returned to that time.
	skippedAt int64
	sinceSkip int
}

// message is the state of a known message. Each change between queued and waiting replaces it.
type message struct {
	Ticket
	// timer is set if it waits for a time, and among if it waits for a predecessor.
	timer *time.Timer
	among *followers
	// lastPoll is the last poll that has listed it, or that had begun when it was added.
	lastPoll uint32
	// hasEnded is set if its watch has reported the end while it was queued.
	hasEnded bool
}

// NewFeeder returns a Feeder that works until ctx is canceled. entityAttempts is how many messages
// it passes to one entity at a time.
func NewFeeder(ctx context.Context, source Source, host Host, entityAttempts int) *Feeder {
	f := &Feeder{ctx: ctx, source: source, host: host, ends: source.WatchEnds(),
		checks: make(chan struct{}, maxChecks), maxWaiting: maxWaiting, skippedAt: nothingSkipped,
		known: make(map[Ticket]*message), followers: make(map[Ticket]*followers),
		queues: queues{entityAttempts: entityAttempts, maxQueued: maxQueued, entities: make(map[string]*entityQueue)}}
	go f.followEnds()
	context.AfterFunc(ctx, f.stopTimers)
	return f
}

// Poll adds this host's messages from one time to before another. It first returns to earlier ones
// that had no room, if there is room again.
func (f *Feeder) Poll(from, to int64) error {
	if skippedAt := f.beginPoll(from); skippedAt < from {
		if _, err := f.addListed(skippedAt, from, maxRefillSkips); err != nil {
			return err
		}
	}
	isFull := from <= firstTime
	if isFull {
		ctx, stop := context.WithCancel(f.ctx)
		defer stop()
		go f.pollRecent(ctx, to)
	}
	isComplete, err := f.addListed(from, to, math.MaxInt)
	if isComplete && isFull {
		f.wakeUnlisted(to)
	}
	return err
}

// pollRecent runs beside a full poll up to a time, which takes long with many waiting messages. It
// lists the latest ones each second until ctx is canceled.
func (f *Feeder) pollRecent(ctx context.Context, to int64) {
	for began := time.Now(); sleep.For(ctx, time.Second); {
		end := to + time.Since(began).Milliseconds()
		_, _ = f.addListed(end-PollOverlap.Milliseconds(), end, math.MaxInt) // the next poll covers them too
	}
}

// beginPoll returns the time of the first skipped message, if the poll is to list it.
func (f *Feeder) beginPoll(from int64) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.polls++
	skippedAt := f.skippedAt
	if skippedAt < from && f.sinceSkip < refillAfter && f.queues.queued > 0 {
		return nothingSkipped
	}
	f.skippedAt, f.sinceSkip = nothingSkipped, 0
	return skippedAt
}

// addListed lists until no entity has room, or it has skipped a number of messages.
func (f *Feeder) addListed(from, to int64, maxSkips int) (isComplete bool, _ error) {
	isNew := func(t Ticket) bool {
		isLocal, _ := f.host.Locate(t.ID)
		return isLocal && !f.markListed(t)
	}
	skips := 0
	for t, err := range f.source.List(f.ctx, from, to, isNew) {
		if err != nil {
			return false, err
		}
		isAdded, isFull := f.offer(t)
		if !isAdded {
			skips++
		}
		if !isAdded && (isFull || skips == maxSkips) {
			return false, nil
		}
	}
	return true, nil
}

// markListed notes that the running poll has listed a message, and reports whether it is known.
func (f *Feeder) markListed(t Ticket) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	m := f.known[t]
	if m != nil {
		m.lastPoll = f.polls
	}
	return m != nil
}

func (f *Feeder) offer(t Ticket) (isAdded, isFull bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.add(task{Ticket: t}), f.queues.isFull()
}

// Notify adds messages that have just been posted or changed, in the order of their sequences.
func (f *Feeder) Notify(tickets []Ticket) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range tickets {
		if m := f.known[t]; m != nil && m.isWaiting() {
			f.wake(task{Ticket: t})
		} else {
			f.add(task{Ticket: t, isLikely: true})
		}
	}
}

// add returns false if a message is unknown and has no room. Like track, enqueue and begin, it is
// called with mu held.
func (f *Feeder) add(t task) bool {
	if f.known[t.Ticket] != nil {
		return true
	}
	previous, hasPrevious := previousOf(t.Ticket)
	switch {
	case hasPrevious && f.known[previous] != nil && f.mayWait():
		f.block(t.Ticket, previous)
	case f.queues.hasRoom(t.ID):
		f.enqueue(t)
	default:
		f.skippedAt = min(f.skippedAt, t.At)
		return false
	}
	return true
}

func previousOf(t Ticket) (previous Ticket, ok bool) {
	t.Count--
	return t, t.Count < entitykey.MaxSequence
}

// track gives a message a new state.
func (f *Feeder) track(t Ticket) *message {
	m := &message{Ticket: t, lastPoll: f.polls}
	f.known[t] = m
	return m
}

func (f *Feeder) enqueue(t task) {
	f.track(t.Ticket)
	f.begin(f.queues.push(t))
}

func (f *Feeder) begin(tasks []task) {
	if f.ctx.Err() != nil {
		return
	}
	for _, t := range tasks {
		go func() { f.finish(t, f.attempt(t)) }()
	}
}

// attempt returns neither Runnable nor Failed.
func (f *Feeder) attempt(t task) Outcome {
	isLocal, isRunning := f.host.Locate(t.ID)
	if !isLocal {
		return Outcome{State: Absent}
	}
	if !isRunning && !t.isLikely { // a message that cannot run must not start its entity
		o := f.throttled(func() Outcome {
			_, o := f.source.Check(f.ctx, t.Ticket, t.ended)
			return o
		})
		if o.State != Runnable {
			return o
		}
		t.ended = AllEnded
	}
	o := f.host.Attempt(t.Ticket, t.ended)
	if o.State == Failed {
		return f.throttled(func() Outcome { return f.source.BackOff(f.ctx, t.Ticket, o.Cause) })
	}
	return o
}

func (f *Feeder) throttled(operation func() Outcome) Outcome {
	f.checks <- struct{}{}
	defer func() { <-f.checks }()
	return operation()
}

// finish follows attempt.
func (f *Feeder) finish(t task, o Outcome) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.known[t.Ticket].hasEnded && o.State != Handled {
		o.State = Absent // the attempt may have read it before its end
	}
	if o.State == Postponed {
		f.postpone(t, o.Delay)
		return
	}
	delete(f.known, t.Ticket)
	f.sinceSkip++
	f.begin(f.queues.finish(t.ID))
	switch {
	case f.ctx.Err() != nil:
	case o.State == Delayed && f.mayWait():
		f.delay(t.Ticket, o.Delay)
	case o.State == Blocked && f.mayWait():
		f.block(t.Ticket, o.Predecessor)
	case o.State == Handled, o.State == Absent:
		f.wakeFollowers(t.Ticket, o.State == Handled)
	}
}

// postpone ends an attempt, queues its message again, and pauses the entity. So the cost of an
// obstacle does not depend on the backlog. It is called with mu held.
func (f *Feeder) postpone(t task, delay time.Duration) {
	t.isLikely = false
	if f.queues.pause(t) {
		f.after(jittered(delay), func() { f.begin(f.queues.resume(t.ID)) })
	}
	f.begin(f.queues.finish(t.ID))
}
