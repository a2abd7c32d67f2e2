package entities

import (
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// This file has the scenarios of messages that end without an effect: by a rejection, or by the
// delete of their entity.

// countKeys returns the number of keys with a prefix.
func (s *scene) countKeys(prefix etf.Term) (n int) {
	s.Helper()
	for _, err := range s.store.WithPrefix(prefix).Keys(apptest.Context(s)) {
		require.NoError(s, err)
		n++
	}
	return n
}

// awaitIndexedTimers waits until the index of the kind lists a number of timers.
func (s *scene) awaitIndexedTimers(want int) {
	s.Helper()
	await(s, "the indexed timers", want, func() int { return s.countKeys(entitykey.TimersOfKind(etf.Atom(s.kind))) })
}

// rejected returns a rejected message, and checks its deadline.
func (s *scene) rejected(t entitykey.Ticket) entitykey.Message {
	s.Helper()
	e, err := s.store.Get(apptest.Context(s), t.RejectedKey())
	require.NoError(s, err)
	require.WithinDuration(s, time.Now().Add(entitykey.RejectedRetention), e.Ties.Until, time.Hour)
	m, err := entitykey.ParseMessage(t, e.Raw)
	require.NoError(s, err)
	return m
}

// The message is retried as by an operator, and is then rejected again.
func rejectedMessageIsKept(s *scene) {
	s.begin(ledgers, s.a, s.b)
	for i, home := range s.serving {
		sender, receiver := s.id(s.serving[1-i]), s.id(home)
		message := s.to(receiver, "rejected")
		message.Action.Rejects = true
		s.post(sender, message, s.to(receiver, "follower"))
		ticket := s.tickets(sender)[0]
		for runs := 1; ; runs++ {
			s.awaitMessages()
			s.requireNotes(receiver, "follower")
			require.Equal(s, runs, s.runs(home, receiver, "rejected"))
			m := s.rejected(ticket)
			failure := m.LastFailure()
			require.Equal(s, entitykey.Failure{Failures: 1, Error: string(errDeclined), FailedAt: failure.FailedAt, Node: home.name()}, failure)
			require.InDelta(s, after(0), failure.FailedAt, float64(time.Hour.Milliseconds()))
			if runs == 2 {
				break
			}
			m = m.Retried()
			require.NoError(s, s.store.Txn().Delete(ticket.RejectedKey()).Set(ticket.Key(), m.Value()).Commit(apptest.Context(s)))
			s.notify(ticket)
		}
	}
}

// Each entity has a timer with a follower, and a timed message of another sender.
func deleteDropsOwnTimers(s *scene) {
	s.begin(ledgers, s.a, s.b)
	var foreign []entitykey.Ticket
	for i, home := range s.serving {
		for _, remove := range []func(id string){
			s.delete,
			func(id string) {
				s.do(opStop, id).returns("ok")
				s.delete(id)
			},
			func(id string) {
				forced := fmt.Sprintf("{delete,<<%q>>,#{force => true}}", id)
				s.send(s.caller, s.request(opPlainCall, home.name(), forced)).returns("ok")
			},
			func(id string) { // the timer of the deleting handler ends too
				s.act(id, action{Note: "delete", Deletes: true, Posts: []post{s.to(id, "last").at(after(time.Hour))}}).returns(noted(2))
			},
		} {
			id, other := s.id(home), s.id(s.serving[1-i])
			s.post(other, s.to(id, "foreign").at(after(time.Hour)))
			foreign = append(foreign, s.tickets(other)...)
			s.post(id, s.to(id, "timer").at(after(time.Hour)), s.to(other, "follower").following())
			s.awaitIndexedTimers(1)
			remove(id)
			require.Zero(s, s.countKeys(entitykey.TimersOf(etf.Atom(s.kind), id)))
			s.awaitNotes(other, "post follower")
			s.awaitMessages(foreign...)
			s.requireNotes(id, "")
		}
	}
}

// The keys are those that a crash leaves after the delete of the record. The due timer starts the
// entity.
func startDropsVoidTimers(s *scene) {
	s.begin(ledgers, s.a, s.b)
	for _, home := range s.serving {
		id := s.id(home)
		distant, due, dropped := s.newTicket(id, after(time.Hour)), s.newTicket(id, after(0)), s.newTicket(id, after(2*time.Hour))
		for _, t := range []entitykey.Ticket{distant, due, dropped} {
			_, err := s.store.Set(apptest.Context(s), t.TimerKey(), entitykey.TimerValue)
			require.NoError(s, err)
		}
		s.putMessages([]entitykey.Message{{Ticket: distant, IsTimer: true}, {Ticket: due, IsTimer: true}})
		s.awaitMessages()
		s.awaitIndexedTimers(0)
		require.Zero(s, s.runs(home, id, bulkNote))
	}
}

// The entity moves, so one runtime ends the timers that the other has indexed.
func endedTimersLeaveNoIndexKey(s *scene) {
	s.begin(ledgers, s.a, s.b)
	id := s.id(s.a)
	rejected := s.to(id, "rejected").at(after(0)).following()
	rejected.Action.Rejects = true
	s.a.set(handlerFails, label(id, "handled"), true)
	s.post(id, s.to(id, "handled").at(after(0)), rejected, s.to(id, "canceled").at(after(time.Hour)))
	s.awaitIndexedTimers(3)
	s.drain(s.a)
	s.awaitMessages(s.tickets(id)[2])
	s.awaitIndexedTimers(1)
	s.act(id, action{Note: "cancel", Cancels: true}).returns(noted(3))
	s.awaitIndexedTimers(0)
}
