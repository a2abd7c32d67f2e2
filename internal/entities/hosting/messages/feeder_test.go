package messages

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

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
		l.postChain(l.post("a", labMessage{fails: true}), 100, "a")
		other := l.post("a", labMessage{})
		l.poll(t, 1)
		require.Equal(t, []Ticket{other}, l.handled)
		reads := l.reads
		l.poll(t, 1)
		require.Equal(t, reads, l.reads)

		l.drop(l.all[0])
		l.pass(time.Second)
		require.Equal(t, l.all[1:101], l.handled[1:], "the followers have waited for the backoff")
		l.pass(time.Minute)
		l.requireForgotten(t)
	})
}

// postChain posts messages of which each follows the one before, and returns the last.
func (l *lab) postChain(last Ticket, length int, ids ...string) Ticket {
	for i := range length {
		last = l.post(ids[i%len(ids)], labMessage{follows: []Ticket{last}})
	}
	return last
}

func TestWaitingMessagesCostNoReadsAndDelayNoOthers(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		const links, waiting = 60, 100_000
		l.moved["elsewhere"] = true
		chainReads := func() int {
			head := l.post("elsewhere", labMessage{})
			l.postChain(head, links, "a", "b")
			reads, handled := l.reads, len(l.handled)
			l.poll(t, head.At)
			l.drop(head)
			l.pass(links * 2 * time.Millisecond)
			require.Len(t, l.handled, handled+links)
			return l.reads - reads
		}
		alone := chainReads()
		var timers []Ticket
		for i := range waiting {
			timers = append(timers, l.post("elsewhere", labMessage{}))
			l.postChain(timers[i], 1, fmt.Sprint(i%50))
		}
		l.poll(t, 1)
		reads := l.reads
		l.pass(time.Hour)
		l.poll(t, 1)
		require.Equal(t, reads, l.reads, "a waiting message was read")
		require.Equal(t, alone, chainReads())

		l.drop(timers[waiting-1])
		l.pass(2 * time.Millisecond)
		require.Len(t, l.handled, 2*links+1, "a follower has waited for a poll")
	})
}

func TestFollowersRunWhenTheirPredecessorOnThisHostIsDropped(t *testing.T) {
	for name, postPredecessor := range map[string]func(*lab) Ticket{
		"blocked": func(l *lab) Ticket { return l.postChain(l.post("elsewhere", labMessage{}), 1, "a") },
		"running": func(l *lab) Ticket { return l.post("stuck", labMessage{}) },
		"queued": func(l *lab) (last Ticket) {
			for range 10 {
				last = l.post("stuck", labMessage{})
			}
			return last
		},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.moved["elsewhere"], l.stuck["stuck"] = true, true
				predecessor := postPredecessor(l)
				follower := l.postChain(predecessor, 1, "b")
				l.poll(t, 1)
				require.Empty(t, l.handled)
				l.drop(predecessor)
				l.pass(2 * time.Millisecond)
				require.Equal(t, []Ticket{follower}, l.handled)
			})
		})
	}
}

func TestWatchedSequenceCostsOneReadPerMessage(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.moved["elsewhere"] = true
		head := l.post("elsewhere", labMessage{})
		l.postAt(Ticket{ID: "a", Position: entitykey.Position{At: 2}}, labMessage{follows: []Ticket{head}})
		for count := uint32(1); count < entitykey.MaxSequence; count++ {
			l.postAt(Ticket{ID: "a", Position: entitykey.Position{At: 2, Count: count}}, labMessage{})
		}
		l.poll(t, 1)
		require.Equal(t, entitykey.MaxSequence, l.watchings)
		l.reads = 0
		l.drop(head)
		l.pass(time.Second)
		require.Equal(t, l.all[1:], l.handled)
		require.Equal(t, len(l.all), l.reads)
		l.requireForgotten(t)
	})
}

func TestInterleavedSequencesDoNotReadTheirEarlierMessages(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		var last []Ticket
		for i := range entitykey.MaxSequence {
			position := entitykey.Position{At: 1, Count: uint32(i / 2), Sequence: [12]byte{byte(i % 2)}}
			last = []Ticket{l.postAt(Ticket{ID: fmt.Sprint(i % 2), Position: position}, labMessage{follows: last})}
		}
		l.Notify(l.all)
		l.pass(time.Second)
		require.Equal(t, l.all, l.handled)
		require.LessOrEqual(t, l.reads, 4*len(l.all))
	})
}

func TestSlowFullPollDelaysNoTimer(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.moved["elsewhere"] = true
		l.postChain(l.post("elsewhere", labMessage{}), 1000, "a")
		now := time.Hour.Milliseconds()
		timer := l.postAt(Ticket{ID: "b", Position: entitykey.Position{At: now + 2500}}, labMessage{})
		l.listTime = 10 * time.Millisecond
		polled := make(chan error)
		go func() { polled <- l.Poll(1, now) }()
		l.pass(3500 * time.Millisecond)
		require.Equal(t, []Ticket{timer}, l.handled)
		require.NoError(t, <-polled)
	})
}

func TestFullPollForgetsDroppedFollowers(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.moved["elsewhere"] = true
		follower := l.postChain(l.post("elsewhere", labMessage{}), 1, "a")
		l.poll(t, 1)
		l.drop(follower)
		l.poll(t, 1)
		l.requireForgotten(t)
	})
}

func TestPollsFindTheMessagesBeyondTheLimitOfWaitingOnes(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.maxWaiting, l.moved["elsewhere"] = 10, true
		head := l.post("elsewhere", labMessage{})
		l.postChain(head, 30, "a")
		other := l.post("a", labMessage{})
		l.poll(t, 1)
		require.Equal(t, []Ticket{other}, l.handled)
		require.Len(t, l.known, l.maxWaiting)
		l.drop(head)
		for polls := 0; len(l.pending) > 0; polls++ {
			require.Less(t, polls, 30)
			l.poll(t, 1)
		}
		require.Equal(t, l.all[1:31], l.handled[1:])
		l.requireForgotten(t)
	})
}

func TestObstacleOfEntityCostsNoMoreWithItsBacklog(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.busy["a"] = true
		for range 1000 {
			l.post("a", labMessage{})
		}
		other := l.post("b", labMessage{})
		l.poll(t, 1)
		require.Equal(t, []Ticket{other}, l.handled)
		require.LessOrEqual(t, l.reads, 1+l.queues.entityAttempts*int(1+time.Second/(RetryDelay/2)))
		l.mu.Lock()
		l.busy["a"] = false
		l.mu.Unlock()
		l.pass(2 * time.Second)
		require.Empty(t, l.pending)
		l.requireForgotten(t)
	})
}

func (l *lab) postToStuck(entities, each int) {
	for i := range entities {
		id := fmt.Sprint("stuck", i)
		l.stuck[id] = true
		for range each {
			l.post(id, labMessage{})
		}
	}
}

func TestBacklogsOfStuckEntitiesDelayNoOthers(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		const burst = 300
		l.postToStuck(50, 2000)
		l.poll(t, 1)
		require.Equal(t, 4, l.mostRunning["stuck0"])
		for range burst {
			l.post("a", labMessage{})
		}
		l.reads = 0
		l.Notify(l.all[len(l.all)-burst:])
		l.pass(burst * time.Millisecond)
		require.Len(t, l.handled, burst)
		require.Equal(t, burst, l.reads)
	})
}

func TestEntityHasReserveBeyondTheLimitOfTheHost(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.queues.maxQueued = 1000
		l.postToStuck(5, 1000)
		for range entityReserve {
			l.post("a", labMessage{})
		}
		l.poll(t, 1)
		require.Len(t, l.handled, entityReserve)
		require.Len(t, l.known, 1000+4*entityReserve)
	})
}

func TestWokenFollowersLeaveTheReservesOfOtherEntities(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.queues.maxQueued, l.moved["elsewhere"], l.stuck["stuck"] = 1000, true, true
		head := l.post("elsewhere", labMessage{})
		for range 3 * l.queues.maxQueued {
			l.postChain(head, 1, "stuck")
			l.Notify(l.all[len(l.all)-1:])
			synctest.Wait()
		}
		l.drop(head)
		l.pass(time.Second)
		other := l.post("a", labMessage{})
		l.poll(t, 1)
		require.Equal(t, []Ticket{other}, l.handled)
	})
}

func TestPartialPollsWorkOffBacklogInLinearTime(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		const backlog = 4 * refillAfter
		l.queues.maxQueued = backlog / 4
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
