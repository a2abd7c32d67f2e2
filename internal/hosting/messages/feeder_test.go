package messages

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/entitykey"
)

// lab is the Source and the Host of a Feeder, in virtual time. An attempt takes a millisecond.
type lab struct {
	*Feeder
	mu sync.Mutex
	// all has the messages in key order, and pending those that have not ended.
	all     []Ticket
	pending map[Ticket]*labMessage
	// stuck has the entities whose attempts never return, and moved those of another host.
	stuck, moved             map[string]bool
	handled                  []Ticket
	reads, listed, watchings int
	running, mostRunning     map[string]int
}

type labMessage struct {
	follows []Ticket
	fails   bool
	ended   chan struct{}
}

func inLab(t *testing.T, test func(*testing.T, *lab)) {
	synctest.Test(t, func(t *testing.T) {
		l := &lab{pending: map[Ticket]*labMessage{}, stuck: map[string]bool{}, moved: map[string]bool{},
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
	m.ended = make(chan struct{})
	l.all, l.pending[t] = append(l.all, t), &m
	return t
}

func (l *lab) drop(t Ticket) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.pending[t].ended)
	delete(l.pending, t)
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

func (l *lab) AwaitEnd(ctx context.Context, t Ticket) {
	l.mu.Lock()
	l.watchings++
	m := l.pending[t]
	l.mu.Unlock()
	if m != nil {
		select {
		case <-m.ended:
		case <-ctx.Done():
		}
	}
}

func (l *lab) Locate(id string) (isLocal, isRunning bool) { return !l.moved[id], true }

func (l *lab) Attempt(t Ticket, ended Ended) Outcome {
	if _, o := l.Check(l.ctx, t, ended); o.State != Runnable {
		return o
	}
	l.mu.Lock()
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
		return After(RetryDelay)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running[t.ID]--
	if l.pending[t].fails {
		return Outcome{State: Failed}
	}
	close(l.pending[t].ended)
	delete(l.pending, t)
	l.handled = append(l.handled, t)
	return Outcome{State: Handled}
}

func (l *lab) requireForgotten(t *testing.T) {
	require.Empty(t, l.known)
	require.Empty(t, l.followers)
	require.Empty(t, l.queues.entities)
	require.Zero(t, l.watches)
}

func TestSequenceCostsOneReadPerMessage(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		for count := range uint32(entitykey.MaxSequence) {
			l.postAt(Ticket{ID: "a", Position: entitykey.Position{At: 1, Count: count}}, labMessage{})
		}
		l.Notify(l.all)
		l.pass(time.Second)
		require.Equal(t, l.all, l.handled)
		require.Equal(t, len(l.all), l.reads)
		require.Zero(t, l.watchings)
		l.requireForgotten(t)
	})
}

func TestFollowersOfFailingMessageCostNoReadsUntilItIsDropped(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		last := l.post("a", labMessage{fails: true})
		for range 100 {
			last = l.post("a", labMessage{follows: []Ticket{last}})
		}
		other := l.post("a", labMessage{})
		l.poll(t, 1)
		require.Equal(t, []Ticket{other}, l.handled)
		reads := l.reads
		l.poll(t, 1)
		require.Equal(t, reads, l.reads)
		require.Equal(t, 1, l.watchings)

		l.drop(l.all[0])
		l.pass(time.Second)
		require.Equal(t, l.all[1:101], l.handled[1:], "the followers have waited for the backoff")
		l.pass(time.Minute)
		l.requireForgotten(t)
	})
}

func TestFollowersBeyondTheWatchesAreReadAgain(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.moved["elsewhere"] = true
		var predecessors []Ticket
		for range maxWatches + 10 {
			predecessors = append(predecessors, l.post("elsewhere", labMessage{}))
			l.post("a", labMessage{follows: predecessors[len(predecessors)-1:]})
		}
		l.poll(t, 1)
		require.Equal(t, maxWatches, l.watches)
		for _, predecessor := range predecessors {
			l.drop(predecessor)
		}
		l.pass(2 * unwatchedDelay)
		require.Empty(t, l.pending)
		l.requireForgotten(t)
	})
}

func TestBacklogsOfStuckEntitiesDoNotBlockOthers(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		for i := range maxQueued/maxEntityQueued + 1 {
			id := fmt.Sprint("stuck", i)
			l.stuck[id] = true
			for range maxEntityQueued + 1 {
				l.post(id, labMessage{})
			}
		}
		timer := l.post("a", labMessage{})
		l.poll(t, 1)
		require.Equal(t, []Ticket{timer}, l.handled)
		require.LessOrEqual(t, len(l.known), maxQueued+maxAttempts)
		require.Equal(t, 4, l.mostRunning["stuck0"], "the calls of the entity wait behind its backlog")
	})
}

func TestPartialPollsWorkOffBacklogInLinearTime(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		const backlog = 2 * (maxQueued + maxAttempts)
		for i := range backlog {
			l.post(fmt.Sprint(i), labMessage{})
		}
		l.poll(t, 1)
		require.Less(t, len(l.handled), backlog)
		l.poll(t, backlog+1)
		require.Empty(t, l.pending)
		require.LessOrEqual(t, l.listed, backlog+1)
		l.requireForgotten(t)
	})
}

func TestBacklogOfOneEntityIsNotListedAgainForEachPart(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		const backlog = 5 * maxEntityQueued
		for range backlog {
			l.post("a", labMessage{})
		}
		l.poll(t, 1)
		l.listed = 0
		for seconds := 0; len(l.pending) > 0; seconds++ {
			require.Less(t, seconds, backlog/4000+2, "the entity has waited for messages")
			l.poll(t, backlog+1)
		}
		require.Less(t, l.listed, 3*backlog/2)
	})
}

func TestEntitiesTakeTurnsAtTheLimitOfAttempts(t *testing.T) {
	q := queues{entityAttempts: 2, entities: make(map[string]*entityQueue)}
	var begun []task
	for i := range maxAttempts + 1 {
		begun = append(begun, q.push(task{Ticket: Ticket{ID: fmt.Sprint(i)}})...)
	}
	require.Len(t, begun, maxAttempts)
	require.Empty(t, q.push(task{Ticket: Ticket{ID: "0"}}))
	next := slices.Concat(q.finish("0"), q.finish("1"))
	require.Equal(t, []task{{Ticket: Ticket{ID: fmt.Sprint(maxAttempts)}}, {Ticket: Ticket{ID: "0"}}}, next)
}
