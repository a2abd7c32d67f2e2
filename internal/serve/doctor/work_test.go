package doctor_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// withEntities returns a healthy cluster with a host of the kind updates, whose reports have a
// change.
func withEntities(change func(*status.Report)) *doctor.Facts {
	f := healthy(3, 3)
	for _, n := range f.Nodes {
		n.Report.EntityHosts = []status.EntityHost{{Kind: "updates", Node: name(1)}}
		n.Report.OwnSettings, n.Report.Usage.Counted = []status.Number{{Name: "limit stored"}}, true
		change(n.Report)
	}
	return f
}

func printed(t *testing.T, f *doctor.Facts) string {
	var out strings.Builder
	require.NoError(t, doctor.Print(&out, *f, doctor.Diagnose(*f)))
	return out.String()
}

func failing(kind string, failures uint64) status.Backlog {
	return status.Backlog{Kind: kind, Pending: 9, Failing: 2, FailingAge: 5000,
		Failed: status.WorkItem{ID: `"d"`, Error: `"no image"`, Failures: failures, Node: name(2)}}
}

func TestStuckWorkIsReportedApartFromTheFindings(t *testing.T) {
	overdue := doctor.OverdueAge.Milliseconds()
	due := func(age int64) []status.Backlog {
		return []status.Backlog{{Kind: "updates", Pending: 4, Due: 4, DueAge: age, Oldest: status.WorkItem{ID: `"e"`}}}
	}
	for what, c := range map[string]struct {
		change func(*status.Report)
		want   doctor.Problem
		words  string
	}{
		"a failing alarm": {func(r *status.Report) { r.Alarms = []status.Backlog{failing("updates", 3)} },
			doctor.FailingAlarms, `alarms of updates .*"d".*"no image".*3 failures.*node2@h.*entity updates --failing.*entity updates --retry`},
		"a failing message": {func(r *status.Report) { r.Backlogs = []status.Backlog{failing("updates", 3)} },
			doctor.FailingMessages, `messages to updates .*"d".*"no image".*--failing.*--retry`},
		"a failing message on release 0.6": {func(r *status.Report) {
			r.Backlogs = []status.Backlog{{Kind: "updates", Pending: 1, Failing: 1, FailingAge: overdue}}
		}, doctor.FailingMessages, `messages to updates keep failing \(`},
		"overdue alarms":   {func(r *status.Report) { r.Alarms = due(overdue) }, doctor.OverdueAlarms, `overdue.*"e".*60 seconds`},
		"overdue messages": {func(r *status.Report) { r.Backlogs = due(overdue) }, doctor.OverdueMessages, `overdue.*"e".*--messages`},
		"messages without a host": {func(r *status.Report) {
			r.Backlogs, r.EntityHosts, r.Unhosted = due(overdue), nil, []status.Number{{Name: "updates", Value: 1}}
		}, doctor.NoHost, `updates has no host.*messages.*"e"`},
		"alarms without a host": {func(r *status.Report) {
			r.Alarms, r.EntityHosts, r.Unhosted = due(overdue), nil, []status.Number{{Name: "updates", Value: 1}}
		}, doctor.NoHost, `updates has no host.*alarms`},

		"transient failures": {change: func(r *status.Report) { r.Alarms = []status.Backlog{failing("updates", 2)} }},
		"a failover":         {change: func(r *status.Report) { r.Alarms, r.Backlogs = due(overdue-1), due(overdue-1) }},
		"an omitted host":    {change: func(r *status.Report) { r.Backlogs, r.EntityHosts, r.MoreEntityHosts = due(1), nil, 1 }},
		"a quoted kind": {change: func(r *status.Report) {
			r.Backlogs, r.EntityHosts[0].Kind = []status.Backlog{{Kind: `"a\nb"`, Pending: 1}}, "a\nb"
		}},
	} {
		t.Run(what, func(t *testing.T) {
			f := withEntities(c.change)
			require.Empty(t, doctor.Diagnose(*f), "they decide the exit status and --wait")
			work, out := doctor.DiagnoseWork(*f), printed(t, f)
			require.Equal(t, c.want == "", strings.Contains(out, "all is well"), out)
			if c.want == "" {
				require.Empty(t, work)
				return
			}
			require.Len(t, work, 1)
			require.Equal(t, c.want, work[0].Problem)
			require.Regexp(t, "^warning: .*"+c.words, out)
			noQuorum(f)
			require.Empty(t, doctor.DiagnoseWork(*f))
		})
	}
}

func TestWorkComesFromTheBestCensus(t *testing.T) {
	f := withEntities(func(r *status.Report) { r.DescribesWork = true })
	require.Equal(t, name(1), f.EntityReport().Node)
	node(f, 1).Report.DescribesWork = false
	require.Equal(t, name(2), f.EntityReport().Node, "the first has release 0.6")
	node(f, 2).Report.Usage.Age = 3_600_000
	require.Equal(t, name(3), f.EntityReport().Node)
	require.NotContains(t, printed(t, f), "counting")

	require.Contains(t, printed(t, withEntities(func(r *status.Report) { r.Usage.Counted = false })), "not checked")
}

func TestDoctorAwaitsACensusThatFollowsItsStart(t *testing.T) {
	awaits := func(age time.Duration, isCounting bool, elapsed time.Duration) bool {
		f := withEntities(func(r *status.Report) { r.Usage.Age, r.Counting = age.Milliseconds(), isCounting })
		return doctor.AwaitsCensus(node(f, 1).Report, elapsed)
	}
	require.False(t, awaits(0, false, 0), "nothing has changed")
	require.True(t, awaits(200*time.Millisecond, false, 100*time.Millisecond))
	require.False(t, awaits(50*time.Millisecond, true, 100*time.Millisecond), "a busy member is always counting")
	require.True(t, awaits(9*time.Second, true, 3*time.Second))
	require.False(t, awaits(9*time.Second, false, 3*time.Second), "a large store rests for long")
	require.True(t, awaits(time.Hour, false, 3*time.Second), "release 0.6 does not report that it is counting")
	require.False(t, doctor.AwaitsCensus(node(healthy(1, 1), 1).Report, 0), "release 0.5 never has one")
}

func TestWorkFindingsAreBoundedLinesWithSafeCommands(t *testing.T) {
	f := withEntities(func(r *status.Report) {
		for i := range 100 {
			b := failing(fmt.Sprint("$(reboot)", i), 3)
			b.Failed.Error, b.Failed.Node = "\x1b[2J\n\xff", "\u202e\r"
			r.Alarms = append(r.Alarms, b)
		}
	})
	work := doctor.DiagnoseWork(*f)
	require.Len(t, work, 21)
	require.EqualValues(t, 80, work[20].Count)
	require.Contains(t, work[0].Advice, "entity KIND --failing")
	require.Equal(t, status.OneLine(work[0].String()), work[0].String())
}

func TestLastReplacementIsInformation(t *testing.T) {
	f := healthy(3, 3)
	replaced := func(old string, epoch uint64, at int64) status.Replacement {
		return status.Replacement{Epoch: epoch, Old: []string{old}, New: []string{name(3)}, At: at}
	}
	node(f, 1).Report.Replacement = replaced("dead@h", 3, 9000)
	node(f, 2).Report.Replacement = replaced("dead@h", 3, 5000)
	node(f, 3).Report.Replacement = replaced("earlier@h", 2, 1000)
	require.Regexp(t, `(?s)^all is well.*\n\nlast replacement: node3@h replaced dead@h .*1970-01-01 00:00:05 UTC\n$`, printed(t, f))
}

func TestJSONHasWorkAndReplacementBesideTheFindings(t *testing.T) {
	f := withEntities(func(r *status.Report) {
		r.Alarms, r.Replacement = []status.Backlog{failing("updates", 3)}, status.Replacement{Epoch: 3, Old: []string{"dead@h"}}
	})
	var out strings.Builder
	require.NoError(t, doctor.PrintJSON(&out, *f, doctor.Diagnose(*f)))
	var got struct {
		Findings []any
		Work     []struct {
			Level, Problem, Kind string
			Example              status.WorkItem
		}
		Replacement status.Replacement
	}
	require.NoError(t, json.Unmarshal([]byte(out.String()), &got))
	require.Empty(t, got.Findings)
	require.Equal(t, `[{warning failing_alarms updates {"d" "no image" 3 node2@h 0}}]`, fmt.Sprint(got.Work))
	require.Equal(t, []string{"dead@h"}, got.Replacement.Old)
}
