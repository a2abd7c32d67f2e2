package fenced

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// schedule is a store that interleaves the operations of several tasks in a seeded order.
type schedule struct {
	*memoryKeys
	random *rand.Rand
	// tasks resume one task each, and pause suspends the running one.
	tasks []func() (struct{}, bool)
	pause func()
	// hints has each hint that was ever put.
	hints []entitykey.Hint
}

func (s *schedule) spawn(task func()) {
	resume, _ := iter.Pull(func(yield func(struct{}) bool) { // run finishes every task
		var pause func()
		pause = func() {
			yield(struct{}{})
			s.pause = pause
		}
		s.pause = pause
		task()
	})
	s.tasks = append(s.tasks, resume)
}

// run calls check after each operation. A task often runs several in a row, so that others stall.
func (s *schedule) run(check func()) {
	for i := 0; len(s.tasks) > 0; check() {
		if i >= len(s.tasks) || s.random.IntN(3) == 0 {
			i = s.random.IntN(len(s.tasks))
		}
		if _, running := s.tasks[i](); !running {
			s.tasks = slices.Delete(s.tasks, i, i+1)
		}
	}
}

func (s *schedule) get(ctx context.Context, key etf.Term) (bucket.Answer, error) {
	s.pause()
	return s.memoryKeys.get(ctx, key)
}

func (s *schedule) put(ctx context.Context, key, value etf.Term) (bucket.Answer, error) {
	s.pause()
	if hint, ok := entitykey.ParseHint(encoded(key)); ok && !slices.Contains(s.hints, hint) {
		s.hints = append(s.hints, hint)
	}
	return s.memoryKeys.put(ctx, key, value)
}

func (s *schedule) swap(ctx context.Context, key etf.Term, rev paxos.Rev, value etf.Term) (bucket.Answer, error) {
	s.pause()
	switch s.random.IntN(30) {
	case 0:
		s.lose = func(apply func()) { apply() }
	case 1:
		s.lose = func(func()) {}
	}
	return s.memoryKeys.swap(ctx, key, rev, value)
}

// staleMandate returns a mandate whose key is erased, so that its instances overlap with others.
func (s *schedule) staleMandate(t *testing.T) *Records {
	rs := s.mandate(t, false)
	s.erase(rs)
	rs.store, rs.mandate.Remember, rs.inBackground = s, true, s.spawn
	return rs
}

// runInstance changes the alarm a few times, and then releases the record or crashes.
func (s *schedule) runInstance(r *Record) {
	for range s.random.IntN(4) {
		at := s.random.Int64N(3) // few times, so that they repeat; 0 cancels
		if r.Commit(encoded(at), setAlarm(at), Writes{}, nil) != nil {
			return
		}
	}
	switch s.random.IntN(5) { // an error means that another instance has the record
	case 0, 1:
		_ = r.Release(entitykey.Idle)
	case 2:
		_ = r.Release(entitykey.Wanted)
	case 3:
		_ = r.Delete()
	}
}

// poll checks the hints as a host does.
func (s *schedule) poll(rs *Records) {
	for range 6 {
		s.pause()
		for _, hint := range s.hints {
			if a, err := rs.get(hint.Key(rs.mandate.Kind)); err == nil {
				_, _ = rs.CheckHint(hint, a.Rev)
			}
		}
	}
}

func setAlarm(at int64) AlarmChange {
	return func(entitykey.Alarm) entitykey.Alarm { return entitykey.Alarm{At: at, Wake: at} }
}

// lostHint runs one schedule, in which two hosts take an entity from each other while a third
// polls. It returns a violation, or "".
func lostHint(t *testing.T, seed uint64) (violation string) {
	s := &schedule{memoryKeys: newKeys(), random: rand.New(rand.NewPCG(seed, 0))}
	hasStarted := make(map[entitykey.Owner]bool)
	for range 2 {
		s.spawn(func() {
			for range 3 {
				if r := s.staleMandate(t).Open("id"); r.Claim(nil) == nil {
					hasStarted[r.records.mandate.Owner] = true
					s.runInstance(r)
				}
			}
		})
	}
	rs := s.staleMandate(t)
	s.spawn(func() { s.poll(rs) })
	lacks := func(hint entitykey.Hint) bool { return s.replica(rs.ctx, hint.Key(rs.mandate.Kind)) == nil }
	s.run(func() {
		e := s.replica(rs.ctx, rs.key("id"))
		if e == nil {
			return
		}
		switch r, err := entitykey.ParseRecord(term.Raw(e.Value)); {
		case err != nil:
			violation = err.Error()
		case r.Alarm.IsSet() && lacks(r.Alarm.Hint("id")):
			violation = "an alarm has no hint"
		case (r.IsWanted() || hasStarted[r.Owner]) && lacks(entitykey.Remembered("id")):
			violation = "a remembered entity has no hint"
		}
	})
	return violation
}

func TestHintsSurviveEverySchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the delays of retries take no time
		for seed := range uint64(500) {
			require.Empty(t, lostHint(t, seed), "seed %d", seed)
		}
	})
}

func TestObsoleteHintsAreDeleted(t *testing.T) {
	m := newKeys()
	rs := m.mandate(t, false)
	rs.mandate.Remember = true
	r := claimed(t, rs)
	require.NoError(t, r.Commit(encoded(1), setAlarm(5), Writes{}, nil))
	require.NoError(t, r.Commit(encoded(1), setAlarm(4), Writes{}, nil))
	require.Len(t, m.byKey, 4, "the host key, the record and two hints")
	require.NoError(t, r.Release(entitykey.Wanted))

	swaps := m.swaps
	r = claimed(t, rs)
	require.Equal(t, swaps+1, m.swaps, "a move writes no hint")
	require.NoError(t, r.Delete())
	require.Len(t, m.byKey, 1)
}

func TestChangeOfAlarmKeepsVersion(t *testing.T) {
	m := newKeys()
	older, newer := m.mandate(t, false), m.mandate(t, false)
	older.mandate.Version, newer.mandate.Version = 1, 2
	r := claimed(t, older)
	require.NoError(t, r.Commit(encoded(1), setAlarm(5), Writes{}, nil))
	require.NoError(t, r.Release(entitykey.Idle))

	r = claimed(t, newer)
	require.NoError(t, r.ReplaceAlarm(r.Meta().Alarm, entitykey.Alarm{}, entitykey.Failure{}))
	require.Equal(t, entitykey.Meta{Version: 1}, r.Meta())
	require.NoError(t, r.Commit(encoded(2), KeepAlarm, Writes{}, nil))
	require.NoError(t, r.Release(entitykey.Idle))
	require.Equal(t, VersionError{Stored: 2, own: 1}, older.Open("id").Claim(nil))
}

// scarceRoom has room for any hint without a failure.
type scarceRoom struct{ *memoryKeys }

func (s scarceRoom) put(ctx context.Context, key, value etf.Term) (bucket.Answer, error) {
	if _, hasFailure := entitykey.ParseHintValue(encoded(value)); hasFailure {
		return bucket.Answer{}, status.ErrFull
	}
	return s.memoryKeys.put(ctx, key, value)
}

func TestBackoffIsStoredWithoutRoomForItsError(t *testing.T) {
	m := newKeys()
	rs := m.mandate(t, false)
	r := claimedWithState(t, rs)
	rs.store = scarceRoom{m}
	require.NoError(t, r.ReplaceAlarm(r.Meta().Alarm, entitykey.Alarm{At: 1, Wake: 9, Failures: 1}, entitykey.Failure{Failures: 1, Error: "down"}))
	require.EqualValues(t, 9, r.Meta().Alarm.Wake)
	_, err := m.get(t.Context(), r.Meta().Alarm.Hint(r.id).Key(rs.mandate.Kind))
	require.NoError(t, err)
}
