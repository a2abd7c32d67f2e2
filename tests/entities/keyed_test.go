package entities

import (
	"fmt"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// keyedScenarios cover keyed calls. failureScenarios do so for a partition and a kill.
var keyedScenarios = []scenario{
	{"once: saved replies", repeatedKeyReturnsSavedReply},
	{"once: delete in handler", receiptOutlivesDeleteInHandler},
	{"once: duplicates", concurrentDuplicates(false)},
	{"once: duplicates with batch", concurrentDuplicates(true)},
	{"once: compare", reusedKeyIsRefused},
	{"once: until", keyExpires},
	{"once: until in the queue", keyExpiresInQueue},
	{"once: no handler", unknownRequestGetsNoReceipt},
	{"once: no handler after a crash", refusalAfterCrashIsIndeterminate},
	{"once: retention", receiptLastsForRetention},
	{"once: crash", keyedCallOutlivesInstance},
	{"once: not repeatable", keyedCallNeedsRepeatableHost},
	{"once: gen_server request", keyedCallWithoutClient},
}

const (
	expired       = "{error,expired}"
	notRepeatable = "{error,not_repeatable}"
	// receiptMargin is how long a receipt outlasts its key.
	receiptMargin = 30 * time.Second
)

// keyOf returns a key that outlasts the test.
func keyOf(id string) entity.Key { return entity.Key{ID: id, Until: time.Now().Add(time.Hour)} }

// The repetitions have another request, which would succeed. A key belongs to one entity.
func repeatedKeyReturnsSavedReply(s *scene) {
	s.begin(ledgers, s.a)
	id := s.id(s.a)
	s.a.set(handlerFails, label(id, "failed"), true)
	first := []struct {
		key    entity.Key
		action action
		result string
	}{
		{keyOf("k1"), action{Note: "first"}, noted(1)},
		{keyOf("k2"), action{Note: "rejected", Rejects: true}, declined},
		{keyOf("k3"), action{Note: "failed"}, noDatabase},
		{keyOf("k4"), action{Note: "second"}, noted(2)},
	}
	for _, call := range first {
		s.once(id, call.key, call.action).returns(call.result)
	}
	repeat := func(notes string) {
		s.Helper()
		for _, call := range first {
			s.once(id, call.key, call.action).returns(call.result)
		}
		s.requireNotes(id, notes)
	}
	repeat("first second")
	s.do(opStop, id).returns("ok")
	repeat("first second")
	s.join(s.b)
	s.drain(s.a)
	s.act(id, action{Note: "moved"}).returns(noted(3))
	repeat("first second moved")
	s.do(opDelete, id).returns("ok")
	repeat("")
	for _, call := range first {
		require.Equal(s, 1, s.runs(s.a, id, call.action.Note)+s.runs(s.b, id, call.action.Note), call.action.Note)
	}
	s.once(s.id(s.a), first[1].key, action{Note: "other"}).returns(noted(1))
}

// The delete commits with the receipt and the message.
func receiptOutlivesDeleteInHandler(s *scene) {
	s.begin(ledgers, s.a, s.b)
	id, heir, key := s.id(s.a), s.id(s.b), keyOf("k")
	s.act(id, action{Note: "first"}).returns(noted(1))
	last := action{Note: "last", Deletes: true, Posts: []post{s.to(heir, "farewell")}}
	s.once(id, key, last).returns(noted(2))
	s.awaitRecord(id, "none")
	s.once(id, key, last).returns(noted(2))
	s.awaitNotes(heir, "farewell")
	s.requireNotes(id, "")
}

// concurrentDuplicates returns a scenario in which all nodes send a key while its handler runs.
func concurrentDuplicates(batch bool) func(*scene) {
	return func(s *scene) {
		o := ledgers
		o.batch = batch
		s.begin(o, s.a, s.b)
		for _, home := range s.serving {
			id, key := s.id(home), keyOf("k")
			home.set(held, label(id, "first"), true)
			var calls []pending
			for _, from := range []driver{s.caller, s.a, s.b, s.caller, s.a, s.b} {
				calls = append(calls, s.onceFrom(from, id, key, action{Note: "first"}))
			}
			s.awaitPasses(home, held, label(id, "first"), 1)
			home.set(held, label(id, "first"), false)
			for _, call := range calls {
				call.returns(noted(1))
			}
			require.Equal(s, 1, s.runs(home, id, "first"))
			s.requireNotes(id, "first")
		}
	}
}

// The times are an hour from those of the quorum, and a wrong clock is a day off. A receipt is
// returned as long as it exists.
func keyExpires(s *scene) {
	s.begin(ledgers, s.a, s.b)
	for _, home := range s.serving {
		id, valid := s.id(home), keyOf("k")
		passed := entity.Key{ID: valid.ID, Until: time.Now().Add(-time.Hour)}
		s.once(id, passed, action{Note: "late"}).returns(expired)
		s.once(id, valid, action{Note: "first"}).returns(noted(1))
		s.once(id, passed, action{Note: "first"}).returns(noted(1))
		require.Zero(s, s.runs(home, id, "late"))

		e, err := s.store.Get(apptest.Context(s), entitykey.ReceiptKey(etf.Atom(s.kind), id, valid.ID))
		require.NoError(s, err)
		require.Equal(s, valid.Until.Add(receiptMargin).UnixMilli(), e.Ties.Until.UnixMilli())

		latest := entity.Key{ID: "latest", Until: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)}
		s.once(id, latest, action{Note: "second"}).returns(noted(2))
	}
}

// Two calls wait behind a third until their time has passed. One of them has a receipt.
func keyExpiresInQueue(s *scene) {
	s.begin(ledgers, s.a)
	id := s.id(s.a)
	s.once(id, keyOf("done"), action{Note: "first"}).returns(noted(1))
	s.a.set(held, label(id, "slow"), true)
	slow := s.act(id, action{Note: "slow"})
	s.awaitPasses(s.a, held, label(id, "slow"), 1)
	until := time.UnixMilli(after(soon))
	late := s.once(id, entity.Key{ID: "new", Until: until}, action{Note: "late"})
	repeated := s.once(id, entity.Key{ID: "done", Until: until}, action{Note: "first"})
	s.awaitMessagePoll(s.a, until.UnixMilli()+100) // the margin is for a host's estimate of the time
	s.a.set(held, label(id, "slow"), false)
	slow.returns(noted(2))
	late.returns(expired)
	repeated.returns(noted(1))
	require.Zero(s, s.runs(s.a, id, "late"))
}

// The key works once the handler has been deployed.
func unknownRequestGetsNoReceipt(s *scene) {
	s.begin(ledgers, s.a, s.b)
	for _, from := range []driver{s.caller, s.a, s.b} {
		id, key := s.id(s.a), keyOf("k")
		s.a.set(handlerMissing, label(id, "first"), true)
		s.onceFrom(from, id, key, action{Note: "first"}).returns(unknownRequest)
		s.a.set(handlerMissing, label(id, "first"), false)
		for range 2 {
			s.onceFrom(from, id, key, action{Note: "first"}).returns(noted(1))
		}
	}
}

// The caller cannot know that its first attempt has ended, which could still find a handler.
func refusalAfterCrashIsIndeterminate(s *scene) {
	s.begin(ledgers, s.a)
	id := s.id(s.a)
	s.a.set(handlerMissing, label(id, "first"), true)
	s.once(id, keyOf("k"), action{Note: "first", Crashes: 1}).returns(indeterminate)
	require.Empty(s, s.receipts())
}

// Without Until, a key lasts for the timeout of its call or an hour, by the clocks of the quorum.
func receiptLastsForRetention(s *scene) {
	s.begin(ledgers, s.a)
	id, retained := s.id(s.a), entity.Key{ID: "order 7", Retention: 5 * time.Hour}
	for i, call := range []struct {
		key            entity.Key
		timeout, lasts time.Duration
	}{
		{entity.Key{}, time.Minute, time.Minute},
		{entity.Key{}, 24 * time.Hour, time.Hour},
		{retained, time.Minute, time.Minute + retained.Retention},
	} {
		for _, earlier := range s.receipts() {
			s.erase(earlier.Key)
		}
		r, began := s.request(opOnce, id, s.text(action{Note: "first"})), time.Now()
		r.key, r.timeout = call.key, call.timeout
		s.send(s.caller, r).returns(noted(i + 1))
		receipts := s.receipts()
		require.Len(s, receipts, 1+min(len(call.key.ID), 1), "only the caller's key has a fingerprint")
		slices.SortFunc(receipts, func(a, b paxoskv.Entry) int { return a.Ties.Until.Compare(b.Ties.Until) })
		const tolerance = 10 * time.Second // of an estimated time
		chosenAt := receipts[0].Ties.Until.Add(-call.lasts - receiptMargin)
		require.WithinRange(s, chosenAt, began.Add(-tolerance), time.Now().Add(tolerance))
	}
	s.once(id, retained, action{Note: "first"}).returns(noted(3))
}

// The caller repeats a call three times, because the request itself may cause the crash.
func keyedCallOutlivesInstance(s *scene) {
	s.begin(ledgers, s.a)
	id, poisoned := s.id(s.a), s.id(s.a)
	hopeless := s.once(poisoned, entity.Key{}, action{Note: "poison", Crashes: 100})
	s.once(id, entity.Key{}, action{Note: "first", Crashes: 2}).returns(noted(1))
	require.Equal(s, 3, s.runs(s.a, id, "first"))
	hopeless.returns(indeterminate)
	require.Equal(s, 4, s.runs(s.a, poisoned, "poison"))
	s.requireNotes(poisoned, "")
}

// Such a host may still post.
func keyedCallNeedsRepeatableHost(s *scene) {
	s.begin(options{actor: ledger}, s.a, s.b)
	receivers := s.otherKind("receivers")
	defer receivers.end()
	receivers.begin(ledgers, s.a)
	for _, home := range s.serving {
		id, receiver := s.id(home), receivers.id(s.a)
		s.once(id, entity.Key{}, action{Note: "keyed"}).returns(notRepeatable)
		s.post(id, receivers.to(receiver, "first"))
		s.requireNotes(id, "post")
		receivers.awaitNotes(receiver, "first")
	}
	require.Empty(s, s.receipts())
}

// Each node is the caller's host once.
func keyedCallWithoutClient(s *scene) {
	s.begin(ledgers, s.a, s.b)
	for _, through := range []driver{s.caller, s.a, s.b} {
		id := s.id(s.a)
		once := func(options string) pending {
			request := fmt.Sprintf("{once,<<%q>>,%s,#{%s}}", id, s.text(action{Note: "first"}), options)
			return s.send(through, s.request(opPlainCall, through.name(), request))
		}
		const patient = "timeout => 50000"
		until := fmt.Sprintf(`key => <<"a">>, until => %d, %s`, after(time.Hour), patient)
		retention := `key => <<"b">>, retention => 3600000, ` + patient
		for range 2 {
			once(until).returns(noted(1))
			once(retention).returns(noted(2))
		}
		once(patient).returns(noted(3))
		once(patient).returns(noted(4))
		once(`key => <<"c">>, until => 1, ` + patient).returns(expired)
		for _, invalid := range []string{
			`key => <<"c">>`, `key => <<>>, retention => 1`, `key => c, retention => 1`, `key => <<"c">>, retention => -1`,
			"key => " + binaryOf(257) + ", retention => 1", `key => <<"c">>, retention => 31622400001`,
			`key => <<"c">>, until => 253402300800000`, "timeout => -1", "unknown => 1",
		} {
			require.Equal(s, "{error,bad_request}", once(invalid).result(), invalid)
		}
	}
}

// interruptedWork is a keyed call and a message whose handlers are in progress on a.
type interruptedWork struct {
	*scene
	called, receiver string
	call             pending
}

// beginWorkOnFailingHost starts a second kind, with handlers that stay in progress on a.
func (s *scene) beginWorkOnFailingHost() interruptedWork {
	s.Helper()
	w := interruptedWork{scene: s.otherKind("ledgers")}
	o := ledgers
	o.shutdown = time.Second
	w.begin(o, s.b)
	w.options.impatient = s.options.impatient
	w.join(s.a)
	w.called, w.receiver = w.id(s.a), w.id(s.a)
	s.a.set(held, label(w.called, "first"), true)
	s.a.set(held, label(w.receiver, "first"), true)
	w.call = w.once(w.called, entity.Key{}, action{Note: "first"})
	w.post(w.id(s.b), w.to(w.receiver, "first"), w.to(w.receiver, "second"))
	w.awaitPasses(s.a, held, label(w.called, "first"), 1)
	w.awaitPasses(s.a, held, label(w.receiver, "first"), 1)
	return w
}

// awaitTakeover waits until b has done the work, once.
func (w interruptedWork) awaitTakeover() {
	w.Helper()
	w.call.returns(noted(1))
	w.awaitMessages()
	w.requireNotes(w.called, "first")
	w.requireNotes(w.receiver, "first second")
	require.Equal(w, []int{1, 1}, []int{w.runs(w.b, w.called, "first"), w.runs(w.b, w.receiver, "first")})
}
