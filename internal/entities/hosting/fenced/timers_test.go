package fenced

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// timer is the only one of these tests, because memoryKeys is not safe for concurrent use.
var timer = entitykey.Ticket{Kind: "kind", ID: "id", Position: entitykey.Position{At: 1}}

func setTimer(r *Record) error {
	var w Writes
	w.Post(&entitykey.Message{Ticket: timer, Request: encoded("request"), IsTimer: true})
	w.SetTimer(timer)
	return r.Commit(encoded("saved"), KeepAlarm, w, nil)
}

func (m *memoryKeys) requireTimer(t *testing.T, isPending, isIndexed bool) {
	t.Helper()
	_, hasMessage := m.byKey[term.Format(timer.Key())]
	_, hasIndexKey := m.byKey[term.Format(timer.TimerKey())]
	require.Equal(t, isPending, hasMessage, "the message")
	require.Equal(t, isIndexed, hasIndexKey, "the index key")
}

func erase(r *Record) error { return r.Commit(nil, KeepAlarm, Writes{}, nil) }

func TestTimerKeepsItsIndexKeyUnlessCommitDefinitelyFails(t *testing.T) {
	m := newKeys()
	rs := m.mandate(t, false)
	stale := claimed(t, rs)
	current := claimed(t, rs)
	require.ErrorIs(t, setTimer(stale), status.ErrChanged)
	m.requireTimer(t, false, false)

	m.lose = func(apply func()) {
		m.requireTimer(t, false, true)
		apply()
	}
	require.ErrorIs(t, setTimer(current), status.ErrIndeterminate)
	m.requireTimer(t, true, true)
}

func TestSuccessorDropsTimersOfInterruptedDelete(t *testing.T) {
	for _, remove := range []func(*Record) error{erase, (*Record).Delete} {
		m := newKeys()
		rs := m.mandate(t, false)
		r := claimed(t, rs)
		require.NoError(t, setTimer(r))
		r = claimed(t, rs)
		require.NoError(t, r.DropVoidTimers())
		m.requireTimer(t, true, true)

		m.refusesRemovals = true
		require.ErrorIs(t, remove(r), status.ErrIndeterminate)
		m.refusesRemovals = false
		m.erase(rs)
		require.NoError(t, claimed(t, m.mandate(t, false)).DropVoidTimers())
		m.requireTimer(t, false, false)
	}
}

func TestStaleInstanceDropsNoTimerOfSuccessor(t *testing.T) {
	for name, drop := range map[string]func(*Record) error{"erase": erase, "delete": (*Record).Delete, "start": (*Record).DropVoidTimers} {
		m := newKeys()
		rs := m.mandate(t, false)
		stale := claimed(t, rs)
		if name != "start" {
			stale = claimedWithState(t, rs)
		}
		m.beforeList = func() {
			m.erase(rs)
			require.NoError(t, setTimer(claimed(t, m.mandate(t, false))))
		}
		require.ErrorIs(t, drop(stale), status.ErrChanged, name)
		m.requireTimer(t, true, true)
	}
}
