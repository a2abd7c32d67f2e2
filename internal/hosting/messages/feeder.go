package messages

import (
	"context"
	"iter"
	"math"
	"sync"

	"github.com/paxoskv/paxoskv/internal/entitykey"
)

const (
	// maxChecks limits the reads and swaps that a Feeder has in flight.
	maxChecks = 128
	// refillAfter is the number of attempts after which a poll returns to the messages for which an
	// earlier one had no room.
	refillAfter = maxEntityQueued / 2
	// maxRefillSkips ends that listing, so that the backlog of one entity is not listed whole for
	// each part. Full polls find the messages of other entities behind it.
	maxRefillSkips = maxEntityQueued / 4
	// nothingSkipped is the value of Feeder.skippedAt while no message has lacked room.
	nothingSkipped = entitykey.MaxTime + 1
)

// Source is the part of a Store that a Feeder uses.
type Source interface {
	List(ctx context.Context, from, to int64, isWanted func(Ticket) bool) iter.Seq2[Ticket, error]
	Check(ctx context.Context, t Ticket, ended Ended) (Stored, Outcome)
	BackOff(ctx context.Context, t Ticket, cause string) Outcome
	AwaitEnd(ctx context.Context, t Ticket)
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
	// checks has an element for each read or swap in flight.
	checks chan struct{}

	// mu protects the following fields. It may be taken while the host's mutex is held.
	mu sync.Mutex
	// known has the messages in queues, whose value is nil, and the waiting ones.
	known  map[Ticket]*wait
	queues queues
	// followers has the messages that wait for each predecessor.
	followers map[Ticket]*followers
	watches   int
	// skippedAt is the earliest time of a message that has lacked room, and sinceSkip counts the
	// attempts that have ended since a poll has last returned to that time.
	skippedAt int64
	sinceSkip int
}

// NewFeeder returns a Feeder that works until ctx is canceled. entityAttempts is how many messages
// it passes to one entity at a time.
func NewFeeder(ctx context.Context, source Source, host Host, entityAttempts int) *Feeder {
	f := &Feeder{ctx: ctx, source: source, host: host, checks: make(chan struct{}, maxChecks), skippedAt: nothingSkipped,
		known: make(map[Ticket]*wait), followers: make(map[Ticket]*followers),
		queues: queues{entityAttempts: entityAttempts, entities: make(map[string]*entityQueue)}}
	context.AfterFunc(ctx, f.stopTimers)
	return f
}

// Poll adds this host's messages from one time to before another. It first returns to earlier ones
// that had no room, if there is room again.
func (f *Feeder) Poll(from, to int64) error {
	if skippedAt := f.takeSkipped(from); skippedAt < from {
		if err := f.addListed(skippedAt, from, maxRefillSkips); err != nil {
			return err
		}
	}
	return f.addListed(from, to, math.MaxInt)
}

// takeSkipped returns the time of the first skipped message, if a poll is to list it now.
func (f *Feeder) takeSkipped(from int64) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	skippedAt := f.skippedAt
	if skippedAt < from && f.sinceSkip < refillAfter && f.queues.queued > 0 {
		return nothingSkipped
	}
	f.skippedAt, f.sinceSkip = nothingSkipped, 0
	return skippedAt
}

// addListed lists until no entity has room, or it has skipped a number of messages.
func (f *Feeder) addListed(from, to int64, maxSkips int) error {
	isNew := func(t Ticket) bool {
		isLocal, _ := f.host.Locate(t.ID)
		return isLocal && !f.knows(t)
	}
	skips := 0
	for t, err := range f.source.List(f.ctx, from, to, isNew) {
		if err != nil {
			return err
		}
		isAdded, isFull := f.offer(t)
		if !isAdded {
			skips++
		}
		if !isAdded && (isFull || skips == maxSkips) {
			break
		}
	}
	return nil
}

func (f *Feeder) knows(t Ticket) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, isKnown := f.known[t]
	return isKnown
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
		if f.known[t] != nil {
			f.wake(task{Ticket: t})
		} else {
			f.add(task{Ticket: t, isLikely: true})
		}
	}
}

// add returns false if a message is unknown and has no room. Like enqueue and begin, it is called
// with mu held.
func (f *Feeder) add(t task) bool {
	if _, isKnown := f.known[t.Ticket]; isKnown {
		return true
	}
	previous, hasPrevious := previousOf(t.Ticket)
	_, isBlocked := f.known[previous]
	switch {
	case hasPrevious && isBlocked && f.mayWait():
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

func (f *Feeder) enqueue(t task) {
	f.known[t.Ticket] = nil
	f.begin(f.queues.push(t))
}

func (f *Feeder) begin(tasks []task) {
	if f.ctx.Err() != nil {
		return
	}
	for _, t := range tasks {
		go func() { f.finish(t.Ticket, f.attempt(t)) }()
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
func (f *Feeder) finish(t Ticket, o Outcome) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.known, t)
	f.sinceSkip++
	f.begin(f.queues.finish(t.ID))
	switch {
	case f.ctx.Err() != nil:
	case o.State == Delayed && f.mayWait():
		f.delay(t, o.Delay)
	case o.State == Blocked && f.mayWait():
		f.block(t, o.Predecessor)
	default:
		f.wakeFollowers(t, o.State == Handled)
	}
}

func (f *Feeder) stopTimers() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, w := range f.known {
		if w != nil && w.timer != nil {
			w.timer.Stop()
		}
	}
}
