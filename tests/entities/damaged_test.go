package entities

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/badvalue"
	"github.com/paxoskv/paxoskv/tests/support/beam"
)

func TestLostValuesFailOnlyWhatNeedsThem(t *testing.T) {
	t.Parallel()
	for name, assigned := range map[string]struct{ host, caller runtime }{
		"Go to Erlang": {erlang, golang},
		"Erlang to Go": {golang, erlang},
	} {
		t.Run(name, func(t *testing.T) {
			beam.Need(t, beam.Erlang)
			t.Parallel()
			dir := t.TempDir()
			s := startStoreWith(t, dir, paxoskv.Limits{Cache: 1})
			nodes := scene{store: s.Store(0), cluster: s.Cluster, caller: assigned.caller(t, s, "caller", 0), a: assigned.host(t, s, "a", 1)}
			on := func(run func(*scene, string)) func(*scene) { return func(s *scene) { run(s, dir) } }
			playTogether(t, nodes, []scenario{{"record", on(lostRecord)}, {"running", on(lostRecordOfRunningEntity)},
				{"receipt", on(lostReceipt)}, {"message", on(lostMessage)}, {"index", on(lostRecordInRepair)}})
		})
	}
}

// losable returns a text that lose can find.
func (s *scene) losable() string { return badvalue.Named(s.kind) }

// lose damages all copies of the value of a key, which contains the result of losable.
func (s *scene) lose(key etf.Term, dir string) {
	s.Helper()
	badvalue.Lose(s, s.kind, dir, func() bool {
		_, err := s.store.Get(apptest.Context(s), key)
		return errors.Is(err, paxoskv.ErrDamaged)
	})
}

func lostRecord(s *scene, dir string) {
	s.begin(options{}, s.a)
	s.call("other", "add").returns("{ok,1}")
	s.call("lost", fmt.Sprintf("{save,<<%q>>}", s.losable())).returns("{ok,ok}")
	s.do(opStop, "lost").returns("ok")
	s.lose(s.recordKey("lost"), dir)

	require.Regexp(s, `start_failed,<<"damaged: .* the entity \\"lost\\" of the kind`, s.call("lost", "get").result())
	s.call("other", "add").returns("{ok,2}")
	require.ElementsMatch(s, []string{"lost", "other"}, s.caller.list(s.kind))
	s.do(opDelete, "lost").returns("ok")
	s.awaitRecord("lost", "none")
	s.call("lost", "add").returns("{ok,1}")
}

// The instance confirms its record before the alarm, whose save replaces the lost value.
func lostRecordOfRunningEntity(s *scene, dir string) {
	s.begin(options{alarms: true}, s.a)
	const id = "running"
	s.setAlarmThen(id, after(time.Hour), fmt.Sprintf("{save,<<%q>>}", s.losable())).returns("{ok,ok}")
	s.lose(s.recordKey(id), dir)

	s.do(opFire, id).returns("ok")
	s.requireSavedCount(id, 1)
	require.Equal(s, 1, s.a.passes(inInit, id))
}

func lostReceipt(s *scene, dir string) {
	s.begin(ledgers, s.a)
	id, key := "payer", keyOf("k")
	s.once(id, key, action{Note: "first"}).returns(noted(1))
	receipt := s.receipts()[0]
	reply, err := term.Encode(etf.Tuple{ok, []byte(s.losable())})
	require.NoError(s, err)
	_, err = s.store.Swap(apptest.Context(s), receipt, []byte(reply))
	require.NoError(s, err)
	s.lose(receipt.Key, dir)

	s.once(id, key, action{Note: "first"}).returns(indeterminate)
	require.Equal(s, 1, s.runs(s.a, id, "first"))
	s.once(id, keyOf("other"), action{Note: "second"}).returns(noted(2))
}

// All messages have one receiver, and the lost one is the earliest.
func lostMessage(s *scene, dir string) {
	s.begin(ledgers)
	const id = "receiver"
	now := after(0)
	lost, follower, other := s.newTicket(id, now-2), s.newTicket(id, now-1), s.newTicket(id, now)
	s.putMessage(entitykey.Message{Ticket: lost}, action{Note: s.losable()})
	s.putMessage(entitykey.Message{Ticket: follower, Follows: []entitykey.Ticket{lost}}, action{Note: "follower"})
	s.putMessage(entitykey.Message{Ticket: other}, action{Note: "other"})
	s.lose(lost.Key(), dir)

	s.join(s.a)
	s.requireWaitsWithoutPause(lost, follower)
	s.awaitNotes(id, "other")
	// The host begins to watch the follower's predecessor before this timer is due.
	s.putMessage(entitykey.Message{Ticket: s.newTicket(id, after(time.Second)), IsTimer: true}, action{Note: "later"})
	s.awaitNotes(id, "other later")
	require.NoError(s, s.store.DeleteKey(apptest.Context(s), lost.Key()), "the message is pending")
	s.awaitNotes(id, "other later follower")
}

// requireWaitsWithoutPause checks two messages as the host does. Any other obstacle would pause all
// messages of their receiver again and again, which only delays them.
func (s *scene) requireWaitsWithoutPause(lost, follower entitykey.Ticket) {
	s.Helper()
	if host, isErlang := s.a.(*erlangDriver); isErlang {
		const check = "element(1, paxos_kv_entity_message:check(%s, none))"
		require.Equal(s, "delayed", host.Eval(check, term.FormatStrict(lost.Key())))
		require.Equal(s, "blocked", host.Eval(check, term.FormatStrict(follower.Key())))
		return
	}
	store := messages.Store{Bucket: s.stores()[1].Bucket(bucket.DefaultBucket), Kind: etf.Atom(s.kind)}
	for ticket, want := range map[entitykey.Ticket]messages.State{lost: messages.Delayed, follower: messages.Blocked} {
		_, outcome := store.Check(apptest.Context(s), ticket, messages.NoneEnded)
		require.Equal(s, want, outcome.State)
	}
}

// The repair renews the hints of the other records, and leaves the index partial.
func lostRecordInRepair(s *scene, dir string) {
	s.begin(options{alarms: true})
	at := after(time.Hour)
	withAlarm := fmt.Sprintf("{idle,1,#{alarm => {%d,%[1]d,7}}}", at)
	s.restore(map[string]string{"a": withAlarm, "m": fmt.Sprintf("{idle,<<%q>>}", s.losable()), "z": withAlarm})
	s.lose(s.recordKey("m"), dir)

	s.join(s.a)
	s.awaitIndex(entitykey.Partial)
	s.awaitHints(at, at)
}
