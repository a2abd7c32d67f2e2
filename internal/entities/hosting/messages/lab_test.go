package messages

import (
	"context"
	"iter"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// lab is the Source and the Host of a Feeder, in virtual time. An attempt takes a millisecond.
type lab struct {
	*Feeder
	mu sync.Mutex
	// all has the messages in key order, and pending those that have not ended.
	all     []Ticket
	pending map[Ticket]*labMessage
	// stuck has the entities whose attempts never return, moved those of another host, and busy
	// those that refuse attempts.
	stuck, moved, busy map[string]bool
	// watched has the pending messages whose ends are awaited, and ended those to report.
	watched map[Ticket]bool
	ended   []Ticket
	hasEnds chan struct{}

	handled                  []Ticket
	reads, listed, watchings int
	// listTime is the time that a listing takes for each key.
	listTime             time.Duration
	running, mostRunning map[string]int
}

type labMessage struct {
	follows []Ticket
	fails   bool
}

func inLab(t *testing.T, test func(*testing.T, *lab)) {
	synctest.Test(t, func(t *testing.T) {
		l := &lab{pending: map[Ticket]*labMessage{}, stuck: map[string]bool{}, moved: map[string]bool{},
			busy: map[string]bool{}, watched: map[Ticket]bool{}, hasEnds: make(chan struct{}, 1),
			running: map[string]int{}, mostRunning: map[string]int{}}
		l.Feeder = NewFeeder(t.Context(), l, l, 4)
		test(t, l)
	})
}

// post adds a message after all others.
func (l *lab) post(id string, m labMessage) Ticket {
	return l.postAt(Ticket{ID: id, Position: entitykey.Position{At: int64(len(l.all) + 1)}}, m)
}

func (l *lab) postAt(t Ticket, m labMessage) Ticket {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all, l.pending[t] = append(l.all, t), &m
	return t
}

func (l *lab) drop(t Ticket) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end(t)
}

// end is called with mu held, like report.
func (l *lab) end(t Ticket) {
	delete(l.pending, t)
	if l.watched[t] {
		l.report(t)
	}
}

func (l *lab) report(t Ticket) {
	delete(l.watched, t)
	l.ended = append(l.ended, t)
	select {
	case l.hasEnds <- struct{}{}:
	default:
	}
}

// poll lists from a time, and lets a second pass.
func (l *lab) poll(t *testing.T, from int64) {
	require.NoError(t, l.Poll(from, entitykey.MaxTime))
	l.pass(time.Second)
}

func (l *lab) pass(virtual time.Duration) {
	<-time.After(virtual)
	synctest.Wait()
}

func (l *lab) List(_ context.Context, from, to int64, isWanted func(Ticket) bool) iter.Seq2[Ticket, error] {
	return func(yield func(Ticket, error) bool) {
		for _, t := range l.all {
			l.mu.Lock()
			isListed := t.At >= from && t.At < to && l.pending[t] != nil
			if isListed {
				l.listed++
			}
			l.mu.Unlock()
			if isListed && l.listTime > 0 {
				<-time.After(l.listTime)
			}
			if isListed && isWanted(t) && !yield(t, nil) {
				return
			}
		}
	}
}

func (l *lab) Check(_ context.Context, t Ticket, ended Ended) (Stored, Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reads++
	m := l.pending[t]
	if m == nil {
		return Stored{}, Outcome{State: Absent}
	}
	for predecessor := range predecessors(&entitykey.Message{Ticket: t, Follows: m.follows}, ended) {
		l.reads++
		if l.pending[predecessor] != nil {
			return Stored{}, Outcome{State: Blocked, Predecessor: predecessor}
		}
	}
	return Stored{}, Outcome{}
}

func (l *lab) BackOff(context.Context, Ticket, string) Outcome { return After(time.Minute) }

func (l *lab) WatchEnds() Ends { return l }

func (l *lab) Add(tickets []Ticket) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range tickets {
		l.watchings++
		l.watched[t] = true
		if l.pending[t] == nil {
			l.report(t)
		}
	}
}

func (l *lab) Next(ctx context.Context) (ended []Ticket, _ error) {
	select {
	case <-l.hasEnds:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	ended, l.ended = l.ended, nil
	return ended, nil
}

func (l *lab) Close() {}

func (l *lab) Locate(id string) (isLocal, isRunning bool) { return !l.moved[id], true }

func (l *lab) Attempt(t Ticket, ended Ended) Outcome {
	if _, o := l.Check(l.ctx, t, ended); o.State != Runnable {
		return o
	}
	l.mu.Lock()
	if l.busy[t.ID] {
		l.mu.Unlock()
		return Postpone(RetryDelay)
	}
	l.running[t.ID]++
	l.mostRunning[t.ID] = max(l.mostRunning[t.ID], l.running[t.ID])
	l.mu.Unlock()
	done := time.After(time.Millisecond)
	if l.stuck[t.ID] {
		done = nil
	}
	select {
	case <-done:
	case <-l.ctx.Done():
		return Postpone(RetryDelay)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running[t.ID]--
	if l.pending[t].fails {
		return Outcome{State: Failed}
	}
	l.end(t)
	l.handled = append(l.handled, t)
	return Outcome{State: Handled}
}

func (l *lab) requireForgotten(t *testing.T) {
	require.Empty(t, l.known)
	require.Empty(t, l.followers)
	require.Empty(t, l.queues.entities)
	require.Zero(t, l.queues.reserved)
}
