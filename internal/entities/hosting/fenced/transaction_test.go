package fenced

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

func claimedWithState(t *testing.T, rs *Records) *Record {
	r := claimed(t, rs)
	require.NoError(t, r.Commit(encoded("saved"), KeepAlarm, Writes{}, nil))
	return r
}

// receiptOf returns writes with the receipt of a key, and counts their commits.
func receiptOf(rs *Records, key string, commits *int) (w Writes) {
	w.AddReceipt(entitykey.ReceiptKey(rs.mandate.Kind, "id", key), encoded("reply"), 1)
	w.OnCommit(func() { *commits++ })
	return w
}

func TestLostCommitIsRepeatedWithItsRev(t *testing.T) {
	m, commits := newKeys(), 0
	rs := m.mandate(t, false)
	r := claimedWithState(t, rs)
	m.lose = func(func()) {}
	require.NoError(t, r.CommitUnchanged(receiptOf(rs, "key", &commits), nil))
	require.Equal(t, 1, commits)
	require.NoError(t, r.Commit(encoded("next"), KeepAlarm, Writes{}, nil), "the instance has the new rev")
}

func TestEqualValueDoesNotProveCommit(t *testing.T) {
	m, commits := newKeys(), 0
	rs := m.mandate(t, false)
	r := claimedWithState(t, rs)
	m.lose = func(func()) { m.set(rs.key("id"), term.Raw(m.byKey[term.Format(rs.key("id"))].Value)) } // an abort
	err := r.CommitUnchanged(receiptOf(rs, "key", &commits), nil)
	require.ErrorIs(t, err, status.ErrIndeterminate, "an aborted commit has counted as a success")
	require.Zero(t, commits)
}

func TestCommitAdoptsNoRevOfSuccessor(t *testing.T) {
	m := newKeys()
	rs := m.mandate(t, false)
	r := claimedWithState(t, rs)
	w := receiptOf(rs, "key", new(int))
	w.OnCommit(func() {
		m.erase(rs)
		require.NoError(t, m.mandate(t, false).Open("id").Claim(nil))
	})
	err := r.Commit(encoded("next"), KeepAlarm, w, nil)
	require.ErrorIs(t, r.Commit(encoded("stale"), KeepAlarm, Writes{}, nil), status.ErrChanged, "an instance has adopted the rev of its successor")
	require.ErrorIs(t, err, status.ErrIndeterminate)
}

func TestHintCommitsWithItsAlarm(t *testing.T) {
	m := newKeys()
	rs := m.mandate(t, false)
	r := claimedWithState(t, rs)
	at := func(ms int64) AlarmChange {
		return func(entitykey.Alarm) entitykey.Alarm { return entitykey.Alarm{At: ms, Wake: ms} }
	}
	require.NoError(t, r.Commit(encoded("first"), at(5), Writes{}, nil))
	hintKey := func() string { return term.Format(r.Meta().Alarm.Hint("id").Key(rs.mandate.Kind)) }
	old, keys := hintKey(), len(m.byKey)
	m.lose = func(func()) { require.Len(t, m.byKey, keys, "a hint precedes its transaction") }
	require.NoError(t, r.Commit(encoded("second"), at(7), receiptOf(rs, "key", new(int)), nil))
	require.Contains(t, m.byKey, hintKey(), "an alarm has no hint")
	require.NotContains(t, m.byKey, old)
}
