package entities

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// plainWatches is how many predecessors an Erlang host can watch on a node without watch_absence.
const plainWatches = 1024

var (
	waitingMessages = flag.Int("backlog.waiting", 2*plainWatches, "how many messages wait beside the measured ones")
	chainLength     = flag.Int("backlog.chain", 2*plainWatches+200, "the length of the chain across two kinds")
)

// The scenarios count the reads of the whole store, so they run one after another.
func TestBacklogsAreIsolated(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]runtime{"Go": golang, "Erlang": erlang} {
		t.Run(name, func(t *testing.T) {
			if name != "Go" {
				beam.Need(t, beam.Erlang)
			}
			parts.Long(t)
			t.Parallel()
			s := startStoreWith(t, "", paxoskv.Limits{})
			nodes := scene{store: s.Store(0), cluster: s.Cluster, caller: golang(t, s, "caller", 0), a: start(t, s, "a", 1)}
			play(t, nodes, []scenario{{"waiting neighbors", waitingMessagesCostNothing},
				{"long chain", longChainDrains}, {"stuck neighbors", stuckEntitiesLeaveRoom}})
		})
	}
}

// The waiting messages follow timers for tomorrow. Every second one has a receiver of its own.
func waitingMessagesCostNothing(s *scene) {
	s.begin(ledgers, s.a)
	s.measureChain() // it starts the entities
	alone := s.measureChain()

	began, before := time.Now(), s.reads()
	s.putFollowersOfTimers(*waitingMessages)
	for checked := range *waitingMessages + 1 {
		if checked%1000 == 0 || checked == *waitingMessages {
			expect.Eventually(s, "the first checks", func() bool { return s.reads() >= before+2*float64(checked) })
		}
	}
	expect.Eventually(s, "the waiting messages cost no reads", func() (bool, any) {
		idle := s.reads()
		s.awaitListing()
		return s.reads() < idle+20, s.reads() - idle
	})
	firstCheck := (s.reads() - before) / float64(*waitingMessages)
	s.Logf("storing and checking took %v, and %.2f reads per waiting message", time.Since(began), firstCheck)
	require.Less(s, firstCheck, 2.25, "the message and its predecessor are read once")

	beside := s.measureChain()
	s.Logf("per message: %+v alone, and %+v beside %d waiting ones", alone, beside, *waitingMessages)
	require.LessOrEqual(s, beside.reads, 1.5*alone.reads)
	require.LessOrEqual(s, beside.reductions, 1.5*alone.reductions)
}

// putFollowersOfTimers returns the tickets of the timers.
func (s *scene) putFollowersOfTimers(n int) (timers []entitykey.Ticket) {
	var messages []entitykey.Message
	tomorrow, earlier := after(24*time.Hour), after(-time.Hour)
	for i := range int64(n) {
		timer := entitykey.Message{Ticket: s.newTicket("timers", tomorrow+i), IsTimer: true}
		follower := s.newTicket(fmt.Sprint("waiting-", i*(i%2)), earlier+i)
		timers = append(timers, timer.Ticket)
		messages = append(messages, timer, entitykey.Message{Ticket: follower, Follows: []entitykey.Ticket{timer.Ticket}})
	}
	s.putMessages(messages)
	return timers
}

// cost is what one message costs. Only an Erlang host has reductions.
type cost struct{ reads, reductions float64 }

func (s *scene) measureChain() cost {
	const length = 200
	before := cost{s.reads(), s.reductions()}
	s.runChain(length, s)
	return cost{(s.reads() - before.reads) / length, (s.reductions() - before.reductions) / length}
}

func (s *scene) reads() (n float64) {
	for _, store := range s.stores() {
		n += float64(store.Driver.Stats.Gets.Load())
	}
	return n
}

// reductions returns those of the kind's feeder, and of the server that watches its predecessors.
func (s *scene) reductions() float64 {
	e, isErlang := s.a.(*erlangDriver)
	if !isErlang {
		return 0
	}
	return float64(e.number(`(fun() ->
		Feeder = %s,
		{links, Links} = process_info(Feeder, links),
		Watchers = [P || P <- Links, proc_lib:translate_initial_call(P) =:= {paxos_kv_entity_absences, init, 1}],
		lists:sum([element(2, process_info(P, reductions)) || P <- [Feeder | Watchers]])
	end)()`, s.feeder()))
}

// feeder returns the expression for the kind's feeder on an Erlang host.
func (s *scene) feeder() string {
	return "paxos_kv_entity_table:server(persistent_term:get({paxos_kv_entity_table, " + s.kind + "}), feeder)"
}

// The predecessor of each message is of the other kind.
func longChainDrains(s *scene) {
	s.begin(ledgers, s.a)
	others := s.otherKind("others")
	defer others.end()
	others.begin(ledgers, s.a)
	before := s.reads()
	duration := s.runChain(*chainLength, s, others)
	reads := (s.reads() - before) / float64(*chainLength)
	s.Logf("%d messages ran in %v, with %.2f reads each", *chainLength, duration, reads)
	require.Less(s, reads, 5.5, "two checks read a message and its predecessor, and the commit reads the record")
}

// runChain lets messages pile up that each follow the previous one, and go to the kinds in turn. It
// then drops the timer that the first one follows, and returns how long they took from then.
func (s *scene) runChain(length int, kinds ...*scene) time.Duration {
	const receivers = 21
	timer := entitykey.Message{Ticket: s.newTicket("timers", after(time.Hour)), IsTimer: true}
	chain, first := []entitykey.Message{timer}, after(0)-int64(length)
	for i := range length {
		ticket := kinds[i%len(kinds)].newTicket(fmt.Sprint("link-", i%receivers), first+int64(i))
		chain = append(chain, entitykey.Message{Ticket: ticket, Follows: []entitykey.Ticket{chain[i].Ticket}})
	}
	s.putMessages(chain)
	for _, kind := range kinds {
		kind.awaitListing()
	}
	began := time.Now()
	s.drop(timer.Ticket)
	for part := range slices.Chunk(chain, 500) {
		s.awaitEnd(part[len(part)-1].Ticket)
	}
	return time.Since(began)
}

// No poll lists the idle entity's messages, so the host must have room for all of them.
func stuckEntitiesLeaveRoom(s *scene) {
	s.begin(ledgers, s.a)
	var stuck []string
	var backlog, burst []entitykey.Message
	for i := range 50 {
		stuck = append(stuck, fmt.Sprint("stuck-", i))
		s.a.set(held, label(stuck[i], bulkNote), true)
		for at := range int64(100) {
			backlog = append(backlog, entitykey.Message{Ticket: s.newTicket(stuck[i], after(-time.Second)-1000*at)})
		}
	}
	s.putMessages(backlog)
	for _, id := range stuck {
		s.awaitPasses(s.a, held, label(id, bulkNote), 1)
	}
	s.awaitListing()

	var tickets []entitykey.Ticket
	for i := range int64(300) {
		tickets = append(tickets, s.newTicket("idle", after(time.Hour)+i))
		burst = append(burst, entitykey.Message{Ticket: tickets[i]})
	}
	s.putMessages(burst)
	s.notify(tickets...)
	await(s, "the handled messages", len(burst), func() int { return len(s.ledgerState("idle").Notes) })

	_, _, err := s.store.DeletePrefix(apptest.Context(s), entitykey.MessagesOf(etf.Atom(s.kind)))
	require.NoError(s, err)
	for _, id := range stuck {
		s.a.set(held, label(id, bulkNote), false)
	}
}

// Nothing follows the waiting messages, so no watch reports their end.
func TestErlangHostForgetsDroppedAndMovedMessages(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	st := startStore(t)
	a := st.startErlang(t, otp25, erlclient.Source, "a")
	nodes := scene{store: st.Store(0), caller: golang(t, st, "caller", 0), a: a, b: golang(t, st, "b", 2)}
	play(t, nodes, []scenario{{"forgets", func(s *scene) {
		awaitWaiting := func(want int) {
			await(s, "the waiting messages", want, func() int {
				return a.number(`length([Key || Backlog <- [paxos_kv_entity_feeder:backlog(%s)],
					Timer <- paxos_kv_entity_backlog:awaited(Backlog), Key <- paxos_kv_entity_backlog:followers(Timer, Backlog)])`, s.feeder())
			})
		}
		s.begin(ledgers, s.a)
		messages := []entitykey.Message{{Ticket: s.newTicket("timers", after(time.Hour)), IsTimer: true}}
		for i, home := range []driver{s.a, s.a, s.b, s.a, s.a} {
			ticket := s.newTicket(s.id(home), after(-time.Hour)+1000*int64(i))
			messages = append(messages, entitykey.Message{Ticket: ticket, Follows: []entitykey.Ticket{messages[0].Ticket}})
		}
		s.putMessages(messages)
		awaitWaiting(5)
		s.drop(messages[1].Ticket)
		s.drop(messages[5].Ticket)
		awaitWaiting(3)
		s.join(s.b)
		awaitWaiting(2)
	}}})
}

// The budget of the node has room for about 100 keys of the set, and a few plain watches.
func TestErlangHostAwaitsPredecessorsBeyondBudget(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	st := startStoreWith(t, "", paxoskv.Limits{Subscriptions: 100 << 10})
	nodes := scene{store: st.Store(0), caller: golang(t, st, "caller", 0), a: erlang(t, st, "a", 1)}
	play(t, nodes, []scenario{{"fallback", func(s *scene) {
		s.begin(ledgers, s.a)
		s.releaseFollowers(200)
	}}})
}

// releaseFollowers lets n messages wait beside a chain, whose predecessors on the same host need no
// watch. It then drops their predecessors.
func (s *scene) releaseFollowers(n int) {
	timers := s.putFollowersOfTimers(n)
	s.runChain(60, s)
	for part := range slices.Chunk(timers, 120) {
		txn := s.store.Txn()
		for _, timer := range part {
			txn.Delete(timer.Key())
		}
		require.NoError(s, txn.Commit(apptest.Context(s)))
	}
	s.awaitMessages()
}

// bulkNote is the note of the messages of putMessages.
const bulkNote = "m"

// putMessages stores messages in their order, and notifies no host.
func (s *scene) putMessages(messages []entitykey.Message) {
	s.Helper()
	request := s.encode(action{Note: bulkNote})
	for part := range slices.Chunk(messages, 120) {
		txn := s.store.Txn()
		for _, m := range part {
			m.Request = request
			txn.Set(m.Key(), m.Value())
		}
		require.NoError(s, txn.Commit(apptest.Context(s)))
	}
}

// notify sends the notification for messages to one receiver.
func (s *scene) notify(tickets ...entitykey.Ticket) {
	s.Helper()
	var positions []byte
	for _, t := range tickets {
		positions = t.Append(positions)
	}
	s.send(s.caller, s.request(opNotify, tickets[0].ID, term.Format(positions))).returns("{ok,ok}")
}

// awaitListing is awaitMessagePoll for a kind with one host.
func (s *scene) awaitListing() {
	s.Helper()
	ticket := s.newTicket("poll", after(0))
	s.putMessages([]entitykey.Message{{Ticket: ticket}})
	s.awaitEnd(ticket)
}

// awaitEnd waits for the end of a message by a watch, whose reads do not depend on the duration.
func (s *scene) awaitEnd(t entitykey.Ticket) {
	s.Helper()
	ctx, cancel := context.WithCancel(apptest.Context(s))
	defer cancel()
	events, err := s.store.Watch(ctx, t.Key())
	require.NoError(s, err)
	for exists := false; ; {
		e := expect.Receive(s, "the end of the message to "+t.ID, events)
		exists = exists || e.Kind == paxoskv.Chosen
		if e.Kind == paxoskv.Erased || e.Kind == paxoskv.Current && !exists {
			return
		}
	}
}
