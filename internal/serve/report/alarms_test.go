package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// setAlarm stores a record with an alarm, and its hint with a failure.
func (r *fakeReplica) setAlarm(kind etf.Atom, id string, a entitykey.Alarm, f entitykey.Failure) {
	record := entitykey.Content{State: r.encode(0), Meta: entitykey.Meta{Alarm: a}}
	r.set(entitykey.RecordKey(kind, id), record.Value(entitykey.Idle))
	r.set(a.Hint(id).Key(kind), f.HintValue())
}

func (r *fakeReplica) countAlarms(now int64) backlogs {
	c := newAlarmCount(now)
	for key, value := range r.values {
		c.add(term.Raw(key), len(value))
	}
	r.reads = 0
	return c.finish(r)
}

func TestAlarmsAreCountedByKindAndState(t *testing.T) {
	r := newFakeReplica(t)
	r.setAlarm("updates", "due", entitykey.Alarm{At: 70, Wake: 70}, entitykey.Failure{})
	r.setAlarm("updates", "oldest", entitykey.Alarm{At: 40, Wake: 40}, entitykey.Failure{})
	r.setAlarm("updates", "a", entitykey.Alarm{At: 90, Wake: 200, Failures: 1}, entitykey.Failure{Failures: 1, Error: "once"})
	r.setAlarm("updates", "d\xff", entitykey.Alarm{At: 10, Wake: 300, Failures: 5},
		entitykey.Failure{Failures: 5, Error: "no\x1b[2J image", FailedAt: 95, Node: "b@h"})
	r.setAlarm("on_old_hosts", "e", entitykey.Alarm{At: 20, Wake: 500, Failures: 4}, entitykey.Failure{})
	r.setAlarm("punctual", "f", entitykey.Alarm{At: 400, Wake: 400}, entitykey.Failure{})
	r.set(entitykey.Remembered("g").Key(etf.Atom("punctual")), entitykey.HintValue)
	r.set(entitykey.BeforeHints(etf.Atom("updates"), 900), entitykey.HintValue) // malformed, and not due
	r.set(entitykey.AllHints(), 7)

	got := r.countAlarms(100)
	require.Equal(t, []status.Backlog{
		{Kind: "updates", Pending: 5, Due: 2, DueAge: 60, Failing: 2, FailingAge: 90, Oldest: status.WorkItem{ID: `"oldest"`},
			Failed: status.WorkItem{ID: `"d\xff"`, Error: `"no\x1b[2J image"`, Failures: 5, Node: "b@h", FailedAt: 95}},
		{Kind: "on_old_hosts", Pending: 1, Failing: 1, FailingAge: 80, Failed: status.WorkItem{ID: `"e"`, Failures: 4}},
	}, got.at(100))
	require.False(t, got.hasChanged(time.UnixMilli(399)))
	require.True(t, got.hasChanged(time.UnixMilli(400)), "an idle member notices that an alarm is due")
}

func TestManyFailingAlarmsCostFewReadsAndLittleRoom(t *testing.T) {
	r := newFakeReplica(t)
	long := strings.Repeat("\x00", entitykey.MaxIDBytes-10)
	fail := func(kind etf.Atom, id int) {
		r.setAlarm(kind, fmt.Sprint(id, long), entitykey.Alarm{At: 1, Wake: 200, Failures: 9},
			entitykey.Failure{Failures: 9, Error: long, Node: "b@h"})
	}
	for i := range 2 * maxInspected {
		fail("a", i)
	}
	for i := range 3 * maxBacklogs {
		fail(etf.Atom(fmt.Sprint("kind", i)), 0)
	}
	got := r.countAlarms(100).at(100)
	require.Len(t, got, maxBacklogs)
	require.EqualValues(t, 2*maxInspected, got[0].Failing)
	require.Equal(t, maxBacklogs, r.reads, "one hint of each kind")
	require.Less(t, len(r.encode(got)), 80<<10)
	require.Equal(t, got, r.countAlarms(100).at(100), "the examples are stable")
}
