package entities

import (
	"fmt"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// This file has the methods with which a scene sets alarms, and inspects records and their index.

const (
	// soon is the delay of an alarm for which an instance stays running.
	soon = 500 * time.Millisecond
	// afterSleep is that of an alarm before which an instance may stop as idle.
	afterSleep = 3 * time.Second
)

// after returns a time in Unix ms. The test has the same clock as the quorum.
func after(delay time.Duration) int64 { return time.Now().Add(delay).UnixMilli() }

func (s *scene) setAlarm(id string, at int64) {
	s.Helper()
	s.call(id, fmt.Sprintf("{alarm,%d}", at)).returns("{ok,ok}")
}

// setAlarmThen handles another request in the same callback, so the alarm cannot fire before it.
func (s *scene) setAlarmThen(id string, at int64, next string) pending {
	return s.call(id, fmt.Sprintf("{each,[{alarm,%d},%s]}", at, next))
}

func (s *scene) record(id string) entitykey.Record {
	s.Helper()
	e, err := s.store.Get(apptest.Context(s), s.recordKey(id))
	require.NoError(s, err)
	r, err := entitykey.ParseRecord(e.Raw)
	require.NoError(s, err)
	return r
}

// awaitFired waits for the end of an alarm, and sends no request that could start the entity. The
// alarm must have fired on d, not before at, and have left a count.
func (s *scene) awaitFired(d driver, id string, at int64, count int) {
	s.Helper()
	s.awaitPasses(d, inAlarm, id, 1)
	await(s, "the alarm of "+id, entitykey.Alarm{}, func() entitykey.Alarm { return s.record(id).Alarm })
	require.GreaterOrEqual(s, slices.Min(d.firings(id)), at, "the alarm of %s is early", id)
	s.requireSavedCount(id, count)
}

func (s *scene) requireSavedCount(id string, count int) {
	s.Helper()
	var saved int
	require.NoError(s, term.DecodeInto(s.record(id).State, &saved))
	require.Equal(s, count, saved, "the count of %s", id)
}

// awaitPoll returns once d has started another entity for an alarm, and has fired it at a time.
func (s *scene) awaitPoll(d driver, at int64) {
	s.Helper()
	id := s.id(d)
	s.setAlarmThen(id, at, "stop").returns("{ok,ok}")
	s.awaitFired(d, id, at, 1)
}

// awaitHints waits until the kind has only hints with the given times, in ascending order.
func (s *scene) awaitHints(want ...int64) {
	s.Helper()
	expect.Eventually(s, fmt.Sprint("hints at ", want), func() (bool, any) {
		var hints []entitykey.Hint
		var times []int64
		for e, err := range s.store.WithPrefix(entitykey.HintsOf(etf.Atom(s.kind))).Scan(apptest.Context(s)) {
			require.NoError(s, err)
			key, err := term.Encode(e.Key)
			require.NoError(s, err)
			hint, isHint := entitykey.ParseHint(key)
			require.True(s, isHint, e.Key)
			hints, times = append(hints, hint), append(times, hint.Wake)
		}
		slices.Sort(times)
		return slices.Equal(want, times), hints
	})
}

func (s *scene) indexKey() etf.Term { return entitykey.IndexKey(etf.Atom(s.kind)) }

func (s *scene) awaitIndex(want etf.Atom) {
	s.Helper()
	expect.Eventually(s, "the index is "+string(want), func() (bool, any) {
		e, err := s.store.Get(apptest.Context(s), s.indexKey())
		return e.Value == want, fmt.Sprint(e.Value, err)
	})
}

// restore does what "paxoskv restore --overwrite" does with records, which are given by id.
func (s *scene) restore(records map[string]string) {
	s.Helper()
	for id, text := range records {
		value, err := term.Parse(text)
		require.NoError(s, err)
		_, err = s.store.Set(apptest.Context(s), s.recordKey(id), value)
		require.NoError(s, err)
	}
	_, err := s.store.Set(apptest.Context(s), s.indexKey(), entitykey.Stale)
	require.NoError(s, err)
}
