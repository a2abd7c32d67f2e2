package messages

import (
	"math/rand/v2"
	"time"
)

// This file has the messages that wait for a time or for a predecessor, and cost no reads
// meanwhile. Its methods are called with the Feeder's mutex held, unless they state otherwise.

// watchDelay is how long a predecessor on this host stays without a watch. Its attempt usually
// wakes the followers before that, but it may also be canceled, dropped or handled elsewhere.
const watchDelay = 500 * time.Millisecond

// followers are the messages that wait for one predecessor.
type followers struct {
	predecessor Ticket
	messages    map[*message]struct{}
	// watchTimer starts the watch of the predecessor.
	watchTimer *time.Timer
}

func (m *message) isWaiting() bool { return m.timer != nil || m.among != nil }

func (f *Feeder) mayWait() bool { return len(f.known)-f.queues.queued < f.maxWaiting }

func jittered(delay time.Duration) time.Duration { return delay/2 + rand.N(delay) }

// after calls do with the mutex held, unless the Feeder has stopped.
func (f *Feeder) after(delay time.Duration, do func()) *time.Timer {
	return time.AfterFunc(delay, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.ctx.Err() == nil {
			do()
		}
	})
}

// delay makes a message wait for a timer.
func (f *Feeder) delay(t Ticket, delay time.Duration) {
	m := f.track(t)
	m.timer = f.after(delay, func() {
		if f.known[t] == m {
			f.wake(task{Ticket: t})
		}
	})
}

// block makes a message wait for a predecessor.
func (f *Feeder) block(t, predecessor Ticket) {
	waiting := f.followers[predecessor]
	if waiting == nil {
		waiting = &followers{predecessor: predecessor, messages: make(map[*message]struct{})}
		f.followers[predecessor] = waiting
		if f.known[predecessor] == nil {
			f.watch(predecessor)
		} else {
			waiting.watchTimer = f.after(watchDelay, func() { f.watch(predecessor) })
		}
	}
	m := f.track(t)
	m.among, waiting.messages[m] = waiting, struct{}{}
}

// watch has onEnded called when a message has ended. A watch is never canceled, because there is at
// most one for each message in the store.
func (f *Feeder) watch(t Ticket) {
	f.unwatched = append(f.unwatched, t)
	if len(f.unwatched) == 1 {
		go f.addWatches()
	}
}

// addWatches runs in its own goroutine until unwatched is empty. It takes the mutex.
func (f *Feeder) addWatches() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(f.unwatched) > 0 {
		tickets := f.unwatched
		f.mu.Unlock()
		f.ends.Add(tickets)
		f.mu.Lock()
		f.unwatched = f.unwatched[len(tickets):]
	}
	f.unwatched = nil
}

// followEnds runs until the Feeder or its bucket stops. It takes the mutex.
func (f *Feeder) followEnds() {
	defer f.ends.Close()
	for {
		ended, err := f.ends.Next(f.ctx)
		if err != nil {
			return
		}
		f.mu.Lock()
		for _, t := range ended {
			f.onEnded(t)
		}
		f.mu.Unlock()
	}
}

// onEnded wakes the followers of a watched message. If that is queued here, the next one of its
// sequence waits for the attempt, whose result can spare it the reads of all earlier ones.
func (f *Feeder) onEnded(t Ticket) {
	if m := f.known[t]; m != nil {
		if m.isWaiting() {
			f.wake(task{Ticket: t})
		}
		f.known[t].hasEnded = true
	}
	for follower := range f.followersOf(t) {
		if f.known[t] == nil || !follower.isNextAfter(t) {
			f.wake(task{Ticket: follower.Ticket})
		}
	}
}

// wakeFollowers queues the messages that wait for t. If t was handled, the next one of its sequence
// need not read the earlier ones.
func (f *Feeder) wakeFollowers(t Ticket, isHandled bool) {
	for follower := range f.followersOf(t) {
		next := task{Ticket: follower.Ticket}
		if isHandled && follower.isNextAfter(t) {
			next.ended, next.isLikely = SequenceEnded, true
		}
		f.wake(next)
	}
}

func (f *Feeder) followersOf(t Ticket) map[*message]struct{} {
	if waiting := f.followers[t]; waiting != nil {
		return waiting.messages
	}
	return nil
}

func (m *message) isNextAfter(t Ticket) bool {
	previous, hasPrevious := previousOf(m.Ticket)
	return hasPrevious && previous == t
}

// wakeUnlisted wakes the waiting messages before a time that a full poll has not listed. They have
// ended or moved to another host, and would otherwise stay in memory as long as their predecessors.
// It takes the mutex.
func (f *Feeder) wakeUnlisted(to int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for t, m := range f.known {
		if m.isWaiting() && m.lastPoll != f.polls && t.At < to {
			f.wake(task{Ticket: t})
		}
	}
}

// wake ends the wait of a message, and queues it. It needs no room, being in memory already.
func (f *Feeder) wake(t task) {
	m := f.known[t.Ticket]
	if m.timer != nil {
		m.timer.Stop()
	} else {
		if m.among.predecessor.Sequence != m.Sequence { // its check had passed the own sequence
			t.ended = SequenceEnded
		}
		f.unfollow(m)
	}
	f.enqueue(t)
}

func (f *Feeder) unfollow(m *message) {
	waiting := m.among
	delete(waiting.messages, m)
	if len(waiting.messages) > 0 {
		return
	}
	delete(f.followers, waiting.predecessor)
	if waiting.watchTimer != nil {
		waiting.watchTimer.Stop()
	}
}

// stopTimers releases the timers, which would keep the Feeder in memory. It takes the mutex.
func (f *Feeder) stopTimers() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.known {
		if m.timer != nil {
			m.timer.Stop()
		}
	}
}
