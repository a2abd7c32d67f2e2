package entities

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// messageScenarios cover durable messages. failureScenarios do so for a partition and a kill.
var messageScenarios = []scenario{
	{"message: once", messageTakesEffectOnce},
	{"message: notification", notificationDeliversMessage},
	{"message: sender notifies", senderNotifiesReceiver},
	{"message: sequence", sequenceKeepsOrder},
	{"message: follows", messageFollowsOthers},
	{"message: timer", timerIsNotEarly},
	{"message: cancel", timerIsCanceled},
	{"message: backoff", failingMessageBlocksOnlyFollowers},
	{"message: dropped predecessor", droppedPredecessorReleasesFollowers},
	{"message: canceled predecessor", canceledPredecessorReleasesFollowers},
	{"message: rejection", rejectedMessageIsKept},
	{"message: delete drops timers", deleteDropsOwnTimers},
	{"message: void timers", startDropsVoidTimers},
	{"message: index of timers", endedTimersLeaveNoIndexKey},
	{"message: no host", messageWaitsForHost},
	{"message: alarm", alarmCommitsWithMessage},
}

// Only the run of a handler that commits has posted. The receiver answers with a message.
func messageTakesEffectOnce(s *scene) {
	s.begin(ledgers, s.a, s.b)
	sender, receiver := s.id(s.a), s.id(s.b)
	s.act(sender, action{Note: "rejected", Rejects: true, Posts: []post{s.to(receiver, "unsent")}}).returns(declined)
	request, answer := s.to(receiver, "request"), s.to(sender, "answer")
	answer.Action.Crashes = 1
	request.Action.Crashes, request.Action.Posts = 1, []post{answer}
	key, sends := keyOf("k"), action{Note: "post", Posts: []post{request}}
	s.once(sender, key, sends).returns(noted(1))
	s.once(sender, key, sends).returns(noted(1))

	s.awaitNotes(sender, "post answer")
	s.awaitMessages()
	s.requireNotes(receiver, "request")
	require.Equal(s, []int{2, 2}, []int{s.runs(s.b, receiver, "request"), s.runs(s.a, sender, "answer")})
}

// The message is due at once, but has a time for which no poll lists it.
func notificationDeliversMessage(s *scene) {
	s.begin(ledgers, s.a, s.b)
	for _, home := range s.serving {
		id := s.id(home)
		ticket := s.newTicket(id, after(time.Hour))
		s.putMessage(entitykey.Message{Ticket: ticket}, action{Note: "first"})
		notification := s.request(opNotify, id, term.Format(ticket.Append(nil)))
		await(s, "the notes of "+id, "first", func() string { // a host that has just started may ignore one
			s.send(s.caller, notification).returns("{ok,ok}")
			return s.notes(id)
		})
	}
}

// A notification starts the receiver of a blocked message, and a poll does not.
func senderNotifiesReceiver(s *scene) {
	s.begin(ledgers, s.a, s.b)
	for i, home := range s.serving {
		sender := s.id(s.serving[1-i])
		s.post(sender, s.to(sender, "distant").at(after(time.Hour)))
		polled := entitykey.Message{Ticket: s.newTicket(s.id(home), after(0)), Follows: s.tickets(sender)}
		s.putMessage(polled, action{Note: "blocked"})
		s.awaitMessagePoll(home, after(0))
		s.awaitRecord(polled.ID, "none")

		expect.Eventually(s, "a notification starts its receiver", func() bool { // one may time out
			receiver := s.id(home)
			s.post(sender, s.to(receiver, "blocked").following())
			return expect.Within(5*time.Second, func() bool {
				_, err := s.store.Get(apptest.Context(s), s.recordKey(receiver))
				return err == nil
			})
		})
	}
}

// A message in the middle fails until the receiver has moved to the other host.
func sequenceKeepsOrder(s *scene) {
	s.begin(ledgers, s.a, s.b)
	receiver := s.id(s.a)
	var notes []string
	var sequence []post
	for i := range 12 {
		notes = append(notes, fmt.Sprint(i))
		sequence = append(sequence, s.to(receiver, notes[i]))
	}
	const failing = 5
	s.a.set(handlerFails, label(receiver, notes[failing]), true)
	sender := s.id(s.b)
	s.post(sender, sequence...)
	s.awaitFailures(s.tickets(sender)[failing], 1)
	s.awaitMessagePoll(s.a, after(0))
	s.requireNotes(receiver, strings.Join(notes[:failing], " "))
	s.drain(s.a)
	s.awaitMessages()
	s.requireNotes(receiver, strings.Join(notes, " "))
}

// The sender moves between its two handlers, so the other runtime reads the tickets in its state.
func messageFollowsOthers(s *scene) {
	s.begin(ledgers, s.a)
	others := s.otherKind("others")
	defer others.end()
	others.begin(ledgers, s.a, s.b)
	sender, first, second, last := s.id(s.b), others.id(s.b), s.id(s.a), others.id(s.a)
	s.b.set(held, label(first, "first"), true)
	s.post(sender, others.to(first, "first"), s.to(second, "second").following())
	s.join(s.b)
	await(s, "the move of the sender", true, func() bool {
		s.act(sender, action{Note: "probe", Rejects: true}).returns(declined)
		return s.runs(s.b, sender, "probe") > 0
	})
	s.a.set(held, label(second, "second"), true)
	s.post(sender, others.to(last, "last").following())

	s.awaitPasses(s.b, held, label(first, "first"), 1)
	s.awaitMessagePoll(s.a, after(0))
	require.Zero(s, s.runs(s.a, second, "second"))
	s.b.set(held, label(first, "first"), false)
	s.awaitPasses(s.a, held, label(second, "second"), 1)
	others.awaitMessagePoll(s.a, after(0))
	require.Zero(s, s.runs(s.a, last, "last"))
	s.a.set(held, label(second, "second"), false)
	others.awaitNotes(last, "last")
	others.requireNotes(first, "first")
	s.requireNotes(second, "second")
}

// A timed message of another sender outlives the delete of its receiver, which then starts without
// a state. It fails until then, so it is pending however slow the machine is.
func timerIsNotEarly(s *scene) {
	s.begin(ledgers, s.a, s.b)
	near, far := after(soon), after(afterSleep)
	sender, deleted, receiver := s.id(s.a), s.id(s.a), s.id(s.b)
	s.a.set(handlerFails, label(deleted, "timer"), true)
	s.act(deleted, action{Note: "saved"}).returns(noted(1))
	s.post(sender, s.to(deleted, "timer").at(far), s.to(receiver, "near").at(near),
		s.to(receiver, "distant").at(after(time.Hour)), s.to(receiver, "far").at(far).following())
	tickets := s.tickets(sender)
	s.do(opDelete, deleted).returns("ok")
	s.a.set(handlerFails, label(deleted, "timer"), false)
	s.awaitNotes(deleted, "timer")
	s.awaitNotes(receiver, "near")
	s.drop(tickets[2])
	s.awaitNotes(receiver, "near far")
	s.awaitMessages()
	require.GreaterOrEqual(s, slices.Min(s.a.firings(label(deleted, "timer"))), far)
	require.GreaterOrEqual(s, slices.Min(s.b.firings(label(receiver, "near"))), near)
}

// One timer is canceled after a move. The other becomes due during the handler that cancels it.
func timerIsCanceled(s *scene) {
	s.begin(ledgers, s.a, s.b)
	moved, busy := s.id(s.a), s.id(s.b)
	s.post(moved, s.to(moved, "timer").at(after(time.Hour)))
	s.drain(s.a)
	s.act(moved, action{Note: "cancel", Cancels: true}).returns(noted(2))
	s.awaitMessages()
	s.act(moved, action{Note: "again", Cancels: true}).returns(noted(3))

	s.b.set(handlerFails, label(busy, "timer"), true)
	s.post(busy, s.to(busy, "timer").at(after(0)))
	ticket := s.tickets(busy)[0]
	s.awaitFailures(ticket, 1)
	s.b.set(held, label(busy, "cancel"), true)
	cancel := s.act(busy, action{Note: "cancel", Cancels: true})
	s.awaitPasses(s.b, held, label(busy, "cancel"), 1)
	runs := s.runs(s.b, busy, "timer")
	s.awaitMessagePoll(s.b, s.message(ticket).RetryAt)
	s.b.set(held, label(busy, "cancel"), false)
	cancel.returns(noted(2))
	s.act(busy, action{Note: "later"}).returns(noted(3))
	s.awaitMessages()
	require.Equal(s, runs, s.runs(s.b, busy, "timer"))
}

// One failing message succeeds in the end, and an operator drops the other.
func failingMessageBlocksOnlyFollowers(s *scene) {
	s.begin(ledgers, s.a, s.b)
	senders, receiver, remote := []string{s.id(s.b), s.id(s.b)}, s.id(s.a), s.id(s.b)
	s.a.set(handlerFails, label(receiver, "recovers"), true)
	s.a.set(handlerFails, label(receiver, "dropped"), true)
	began := after(0)
	s.post(senders[0], s.to(receiver, "recovers"), s.to(receiver, "follower"))
	s.post(senders[1], s.to(receiver, "dropped"), s.to(receiver, "released"), s.to(remote, "released").following())
	m := s.awaitFailures(s.tickets(senders[0])[0], 2)
	require.Contains(s, m.Error, "no_database")
	require.Greater(s, m.RetryAt, began+1000, "the delays are at least 0.5 s and 1 s, by an estimated clock")
	s.post(s.id(s.b), s.to(receiver, "unrelated"))
	s.awaitNotes(receiver, "unrelated")

	s.a.set(handlerFails, label(receiver, "recovers"), false)
	s.awaitNotes(receiver, "unrelated recovers follower")
	require.Greater(s, slices.Max(s.a.firings(label(receiver, "recovers"))), m.RetryAt-250)
	s.requireNotes(remote, "")
	s.drop(s.tickets(senders[1])[0])
	s.awaitMessages()
	s.requireNotes(receiver, "unrelated recovers follower released")
	s.requireNotes(remote, "released")
}

// One predecessor waits itself, one is in a handler that hangs, and one is queued behind that.
func droppedPredecessorReleasesFollowers(s *scene) {
	s.begin(ledgers, s.a, s.b)
	s.awaitFeeders()
	for _, home := range s.serving {
		timer := entitykey.Message{Ticket: s.newTicket(s.id(home), after(time.Hour)), IsTimer: true}
		s.putMessages([]entitykey.Message{timer})
		waiting := s.putUnlisted(s.id(home), timer.Ticket)
		stuck := s.id(home)
		home.set(held, label(stuck, bulkNote), true)
		running := s.putUnlisted(stuck)
		s.awaitPasses(home, held, label(stuck, bulkNote), 1)
		queued := s.newTicket(stuck, running.At+1)
		s.putMessages([]entitykey.Message{{Ticket: queued}})
		s.notify(queued)

		for _, predecessor := range []entitykey.Ticket{waiting, queued, running} {
			s.requireRelease(predecessor, func() { s.drop(predecessor) })
		}
		home.set(held, label(stuck, bulkNote), false)
	}
}

// The canceled message is a timer that its host has been notified of.
func canceledPredecessorReleasesFollowers(s *scene) {
	s.begin(ledgers, s.a, s.b)
	s.awaitFeeders()
	for _, home := range s.serving {
		id := s.id(home)
		s.post(id, s.to(id, "timer").at(after(time.Hour)))
		s.notify(s.tickets(id)[0])
		s.requireRelease(s.tickets(id)[0], func() { s.act(id, action{Note: "cancel", Cancels: true}).returns(noted(2)) })
	}
}

// awaitFeeders waits for a poll of each host. One that has just started may ignore a notification.
func (s *scene) awaitFeeders() {
	s.Helper()
	for _, d := range s.serving {
		s.awaitMessagePoll(d, after(0))
	}
}

// requireRelease checks that a follower on each host waits for a message, and runs when that ends.
func (s *scene) requireRelease(predecessor entitykey.Ticket, end func()) {
	s.Helper()
	var receivers []string
	for _, d := range s.serving {
		receivers = append(receivers, s.putFollower(s.id(d), predecessor))
	}
	end()
	for _, id := range receivers {
		s.awaitNotes(id, bulkNote+" "+bulkNote)
	}
}

// putFollower returns id once that entity has handled a message that was notified after a follower.
func (s *scene) putFollower(id string, predecessor entitykey.Ticket) string {
	s.Helper()
	follower := s.putUnlisted(id, predecessor)
	later := s.newTicket(id, follower.At+1)
	s.putMessages([]entitykey.Message{{Ticket: later}})
	s.notify(later)
	s.awaitEnd(later)
	s.requireNotes(id, bulkNote)
	return id
}

// putUnlisted stores and notifies a message that is due at once, but has a time for which no poll
// lists it.
func (s *scene) putUnlisted(id string, follows ...entitykey.Ticket) entitykey.Ticket {
	s.Helper()
	m := entitykey.Message{Ticket: s.newTicket(id, after(time.Hour)), Follows: follows}
	s.putMessages([]entitykey.Message{m})
	s.notify(m.Ticket)
	return m.Ticket
}

// The kind has no host at first, and then one that is not repeatable. Waiting is no failure.
func messageWaitsForHost(s *scene) {
	s.begin(ledgers, s.a)
	late := s.otherKind("late")
	defer late.end()
	sender, receiver := s.id(s.a), late.id(s.a)
	s.post(sender, late.to(receiver, "first"), late.to(receiver, "second"))

	late.begin(options{actor: ledger}, s.a)
	late.act(receiver, action{Note: "plain"}).returns(noted(1))
	late.options.repeatable = true
	late.join(s.b)
	late.awaitMessagePoll(s.b, after(0))
	late.awaitMessages(s.tickets(sender)...)
	require.Zero(s, late.message(s.tickets(sender)[0]).Failures)

	late.drain(s.a)
	late.awaitMessages()
	late.requireNotes(receiver, "plain first second")
}

// One transaction has the receipt, the message and the alarm. The message moves another alarm.
func alarmCommitsWithMessage(s *scene) {
	o := ledgers
	o.alarms = true
	s.begin(o, s.a, s.b)
	sender, receiver := s.id(s.a), s.id(s.b)
	s.act(receiver, action{Note: "first", Alarm: after(time.Hour)}).returns(noted(1))
	message := s.to(receiver, "advance")
	message.Action.Alarm = after(soon)
	s.once(sender, entity.Key{}, action{Note: "post", Alarm: after(soon), Posts: []post{message}}).returns(noted(1))
	s.do(opStop, sender).returns("ok")
	s.awaitNotes(sender, "post alarm")
	s.awaitNotes(receiver, "first advance alarm")
	s.awaitHints()
}
