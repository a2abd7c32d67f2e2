package report

import (
	"fmt"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// fakeReplica stores encoded keys, and counts the reads of their values.
type fakeReplica struct {
	t      *testing.T
	values map[string]term.Raw
	reads  int
	// last is the result of the last census.
	last backlogs
}

func newFakeReplica(t *testing.T) *fakeReplica {
	return &fakeReplica{t: t, values: make(map[string]term.Raw)}
}

func (r *fakeReplica) has(key any) bool {
	_, exists := r.values[string(r.encode(key))]
	return exists
}

func (r *fakeReplica) value(key any) term.Raw {
	r.reads++
	return r.cachedValue(key)
}

func (r *fakeReplica) cachedValue(key any) term.Raw { return r.values[string(r.encode(key))] }

func (r *fakeReplica) set(key, value etf.Term) { r.values[string(r.encode(key))] = r.encode(value) }

// keyOf returns the key of a message in values.
func (r *fakeReplica) keyOf(t entitykey.Ticket) string { return string(r.encode(t.Key())) }

func (r *fakeReplica) encode(v any) term.Raw {
	encoded, err := term.Key(v)
	require.NoError(r.t, err)
	return encoded
}

// post stores a message to a new entity.
func (r *fakeReplica) post(kind etf.Atom, at int64, m entitykey.Message) entitykey.Ticket {
	t := entitykey.Ticket{Kind: kind, ID: fmt.Sprint(len(r.values)), Position: entitykey.Position{At: at}}
	m.Request = r.encode(etf.Atom("pay"))
	r.values[r.keyOf(t)] = r.encode(m.Value())
	return t
}

// census counts the messages and other keys at a time. It omits the examples.
func (r *fakeReplica) census(now int64, others ...etf.Term) []status.Backlog {
	c := newMessageCount(now, r.last.waits)
	for key := range r.values {
		c.add(term.Raw(key))
	}
	for _, key := range others {
		c.add(r.encode(key))
	}
	r.reads = 0
	r.last = c.finish(r)
	counts := r.last.at(now)
	for i := range counts {
		counts[i].Oldest, counts[i].Failed = status.WorkItem{}, status.WorkItem{}
	}
	return counts
}

func following(t ...entitykey.Ticket) entitykey.Message { return entitykey.Message{Follows: t} }

func TestMessagesAreCountedByKindAndState(t *testing.T) {
	r := newFakeReplica(t)
	r.post("orders", 70, entitykey.Message{})
	r.post("orders", 90, entitykey.Message{})
	r.post("orders", 20, entitykey.Message{Failures: 3, RetryAt: 500, Error: "declined"})
	r.values[r.keyOf(r.post("orders", 30, entitykey.Message{}))] = r.encode(etf.Atom("foreign"))
	r.values[r.keyOf(r.post("orders", 80, entitykey.Message{}))] = nil // as in a transaction
	r.post("two\nlines", 400, entitykey.Message{IsTimer: true})
	orders := etf.Atom("orders")
	require.Equal(t, []status.Backlog{
		{Kind: "orders", Pending: 5, Due: 3, DueAge: 30, Failing: 2, FailingAge: 80},
		{Kind: `"two\nlines"`, Pending: 1},
	}, r.census(100, entitykey.RecordKey(orders, "a"), entitykey.AllMessages(), entitykey.MessagesOf(orders),
		entitykey.BeforeMessages(orders, 1), entitykey.BeforeMessages(7, 1)))
	require.Equal(t, status.WorkItem{ID: `"0"`}, r.last.kinds[0].Oldest)
	require.Equal(t, status.WorkItem{ID: `"2"`, Error: `"declined"`, Failures: 3}, r.last.kinds[0].Failed)
	require.Equal(t, 5, r.reads, "the value of a timer is not read before its time")
	require.False(t, r.last.hasChanged(time.UnixMilli(399)))
	require.True(t, r.last.hasChanged(time.UnixMilli(400)), "the timer is due")
}

func TestFollowersOfATimerAreNotLateBeforeItsTime(t *testing.T) {
	r := newFakeReplica(t)
	first := r.post("a", 10, following(r.post("timers", 500, entitykey.Message{IsTimer: true})))
	second := first
	second.Count++
	r.values[r.keyOf(second)] = r.values[r.keyOf(r.post("a", 900, entitykey.Message{}))]
	r.post("a", 20, following(second))
	require.Contains(t, r.census(100), status.Backlog{Kind: "a", Pending: 4})
	require.Contains(t, r.census(507), status.Backlog{Kind: "a", Pending: 4, Due: 3, DueAge: 7})
}

func TestFollowerOfACanceledTimerBecomesLate(t *testing.T) {
	r := newFakeReplica(t)
	timer := r.post("a", 500, entitykey.Message{IsTimer: true})
	r.post("a", 10, following(timer))
	r.census(100)
	r.census(100)
	require.Zero(t, r.reads)
	delete(r.values, r.keyOf(timer))
	r.census(100)
	require.True(t, r.last.hasChanged(time.UnixMilli(100)))
	require.Equal(t, []status.Backlog{{Kind: "a", Pending: 1, Due: 1, DueAge: 90}}, r.census(100))
}

func TestCensusReadsFewValuesAndFindsAFailureBehindManyFollowers(t *testing.T) {
	r := newFakeReplica(t)
	timer := r.post("a", 500, entitykey.Message{IsTimer: true})
	for range 2 * maxInspected {
		r.post("a", 10, following(timer))
	}
	r.post("a", 20, entitykey.Message{Failures: 1})
	for range 2 {
		require.Zero(t, r.census(100)[0].DueAge)
		require.Equal(t, maxInspected, r.reads)
		require.True(t, r.last.hasChanged(time.UnixMilli(100)), "an idle member continues")
	}
	require.Equal(t, []status.Backlog{{Kind: "a", Pending: 2*maxInspected + 2, Failing: 1, FailingAge: 80}}, r.census(100))
	require.False(t, r.last.hasChanged(time.UnixMilli(499)))
}

func TestKindsThatHaveWaitedLongestAreReported(t *testing.T) {
	r := newFakeReplica(t)
	for i := range maxBacklogs {
		r.post(etf.Atom(fmt.Sprint("timers", i)), 500, entitykey.Message{IsTimer: true})
	}
	r.post("waiting", 10, entitykey.Message{})
	got := r.census(100)
	require.Len(t, got, maxBacklogs)
	require.Equal(t, "waiting", got[0].Kind)
}

func BenchmarkCountMessage(b *testing.B) {
	c := newMessageCount(1<<40, nil)
	keys := make([]term.Raw, 100_000)
	for i := range keys {
		t := entitykey.Ticket{Kind: "orders", ID: fmt.Sprint(i), Position: entitykey.Position{At: int64(i * 7919 % len(keys))}}
		keys[i], _ = term.Key(t.Key()) // the key is valid
	}
	for i := 0; b.Loop(); i++ {
		c.add(keys[i%len(keys)])
	}
}
