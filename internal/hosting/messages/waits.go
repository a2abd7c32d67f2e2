package messages

import (
	"context"
	"math/rand/v2"
	"time"
)

// This file has the messages that wait for a time or for a predecessor, and cost no reads
// meanwhile. Its methods are called with the Feeder's mutex held, unless they state otherwise.

const (
	// maxWaiting limits the waiting messages. A later poll finds the others again.
	maxWaiting = 65536
	// maxWatches limits the watched predecessors. The followers of further ones are read again
	// after about unwatchedDelay.
	maxWatches     = 1024
	unwatchedDelay = 5 * time.Second
)

// wait is the state of a message that waits for a timer, or else for a predecessor.
type wait struct {
	timer       *time.Timer
	predecessor Ticket
}

// followers are the messages that wait for one predecessor.
type followers struct {
	tickets map[Ticket]struct{}
	// stopWatch is nil unless the predecessor is watched.
	stopWatch context.CancelFunc
}

func (f *Feeder) mayWait() bool { return len(f.known)-f.queues.queued < maxWaiting }

func jittered(delay time.Duration) time.Duration { return delay/2 + rand.N(delay) }

// delay makes a message wait for a timer. It may be canceled or dropped meanwhile, so its followers
// need a watch.
func (f *Feeder) delay(t Ticket, delay time.Duration) {
	w := new(wait)
	f.known[t] = w
	w.timer = time.AfterFunc(delay, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.known[t] == w {
			f.wake(task{Ticket: t})
		}
	})
	if waiting := f.followers[t]; waiting != nil {
		f.watch(t, waiting)
	}
}

// block makes a message wait for a predecessor. One that is queued or blocked on this host needs no
// watch, because its next attempt wakes its followers.
func (f *Feeder) block(t, predecessor Ticket) {
	w, isKnown := f.known[predecessor]
	waiting := f.followers[predecessor]
	if waiting == nil {
		waiting = &followers{tickets: make(map[Ticket]struct{})}
	}
	if (!isKnown || w != nil && w.timer != nil) && !f.watch(predecessor, waiting) {
		f.delay(t, jittered(unwatchedDelay))
		return
	}
	f.followers[predecessor], waiting.tickets[t] = waiting, struct{}{}
	f.known[t] = &wait{predecessor: predecessor}
}

// watch wakes the followers of a message when that ends. It returns false beyond maxWatches.
func (f *Feeder) watch(t Ticket, waiting *followers) bool {
	if waiting.stopWatch != nil {
		return true
	}
	if f.watches == maxWatches {
		return false
	}
	f.watches++
	ctx, stop := context.WithCancel(f.ctx)
	waiting.stopWatch = stop
	go func() {
		defer stop()
		f.source.AwaitEnd(ctx, t)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.watches--
		if f.followers[t] == waiting {
			f.wakeFollowers(t, false)
		}
	}()
	return true
}

// wakeFollowers queues the messages that wait for t. If t was handled, the next one of its sequence
// need not read the earlier ones.
func (f *Feeder) wakeFollowers(t Ticket, isHandled bool) {
	waiting := f.followers[t]
	if waiting == nil {
		return
	}
	for follower := range waiting.tickets {
		next := task{Ticket: follower}
		if previous, _ := previousOf(follower); isHandled && previous == t {
			next.ended, next.isLikely = SequenceEnded, true
		}
		f.wake(next)
	}
}

// wake ends the wait of a message, and queues it as soon as there is room.
func (f *Feeder) wake(t task) {
	if w := f.known[t.Ticket]; w.timer != nil {
		w.timer.Stop()
	} else {
		f.unfollow(t.Ticket, w.predecessor)
	}
	switch {
	case f.ctx.Err() != nil:
		delete(f.known, t.Ticket)
	case f.queues.hasRoom(t.ID):
		f.enqueue(t)
	default:
		f.delay(t.Ticket, jittered(RetryDelay))
	}
}

func (f *Feeder) unfollow(t, predecessor Ticket) {
	waiting := f.followers[predecessor]
	delete(waiting.tickets, t)
	if len(waiting.tickets) > 0 {
		return
	}
	delete(f.followers, predecessor)
	if waiting.stopWatch != nil {
		waiting.stopWatch()
	}
}
