package page

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func TestKindsAreBoundedAndCountAllHosts(t *testing.T) {
	r := status.Report{MoreEntityHosts: 7}
	for k := range maxKinds + 2 {
		for n := range maxKindHosts + 3 {
			r.EntityHosts = append(r.EntityHosts, status.EntityHost{Kind: fmt.Sprint("kind\n", k), Node: fmt.Sprint("n", n), State: "serving"})
		}
	}
	r.EntityHosts[1].State = "draining"
	var v view
	v.addKinds(&r, activity{}, nil)
	kinds := v.Kinds
	require.Len(t, kinds, maxKinds)
	require.Equal(t, 7+2*(maxKindHosts+3), v.MoreHosts)
	require.Equal(t, `kind\x{A}0`, kinds[0].Name)
	require.Equal(t, []host{{Node: "n0", Unknown: true}, {Node: "n1", Draining: true, Unknown: true}}, kinds[0].Hosts[:2])
	require.Len(t, kinds[0].Hosts, maxKindHosts)
	require.Equal(t, 3, kinds[0].More)
}

func TestKindsWithProblemsComeFirstAndCauseWarnings(t *testing.T) {
	var r status.Report
	for k := range 2 * maxKinds {
		for _, node := range []string{"a", "b", "b"} {
			r.EntityHosts = append(r.EntityHosts, status.EntityHost{Kind: fmt.Sprint("k", k), Node: node})
		}
	}
	replied := func(a status.KindActivity) []activitySample { return []activitySample{{KindActivity: a}} }
	v := view{Findings: []doctor.Finding{{Level: doctor.Critical, Text: "critical"}, {Level: doctor.Notice, Text: "notice"}}}
	v.addKinds(&r, activity{
		samples: map[hostID][]activitySample{
			{"k29", "a"}: replied(status.KindActivity{OldestMs: longCallback.Milliseconds() - 1, Failures: 1}),
			{"k30", "a"}: replied(status.KindActivity{OldestMs: 9000, OldestID: []byte("\xff\u202e"), OldestMethod: []byte("pay\n")}),
			{"k30", "b"}: replied(status.KindActivity{OldestMs: 8000}),
			{"k31", "b"}: replied(status.KindActivity{Stranded: 27}),
		},
		recentFailures: map[string]uint64{"k32": 1, "k33": 1, "k34": 1, "k35": 1},
	}, nil)
	require.Equal(t, &callback{ID: `"\xff\u202e"`, Method: `pay\x{A}`, Node: "a", AgeMs: 9000}, v.Kinds[0].Oldest)
	require.EqualValues(t, 27, v.Kinds[1].Stranded, "a node with two host keys counts once")
	require.True(t, v.PartialActivity)
	var texts []string
	for _, f := range v.Findings {
		texts = append(texts, f.Text)
	}
	require.Equal(t, []string{
		"critical",
		"a long callback blocks an entity of k30",
		"callbacks of k32, k33, k34 and others have failed recently",
		"no host can run some entities of k31",
		"notice",
	}, texts)
}

func TestUnhostedKindHasOnlyTheDoctorsWarning(t *testing.T) {
	var v view
	stuck := doctor.Finding{Level: doctor.Warning, Text: "no host"}
	v.addKinds(&status.Report{Unhosted: []status.Number{{Name: "orders", Value: 27}}}, activity{}, []doctor.WorkFinding{{Finding: stuck}})
	require.Equal(t, []kind{{Name: "orders", Hosts: []host{}, Stranded: 27}}, v.Kinds)
	require.Equal(t, []doctor.Finding{stuck}, v.Findings)
}

func TestKindsWithFailingOrOverdueWorkComeFirst(t *testing.T) {
	late, failed := doctor.OverdueAge.Milliseconds(), status.WorkItem{ID: `"d"`, Failures: status.PersistentFailures}
	var v view
	v.addKinds(&status.Report{
		EntityHosts: []status.EntityHost{{Kind: "busy", Node: "a"}, {Kind: "two\nlines", Node: "a"}},
		Backlogs: []status.Backlog{
			{Kind: "busy", Pending: 9, Due: 9, DueAge: late - 1},
			{Kind: "unhosted", Pending: 5, Due: 4, DueAge: late},
		},
		Alarms: []status.Backlog{{Kind: `"two\nlines"`, Pending: 3, Failing: 2, FailingAge: 7, Failed: failed}},
	}, activity{recentFailures: map[string]uint64{"two\nlines": 3}}, nil)
	require.Len(t, v.Kinds, 3)
	require.Equal(t, work{Pending: 3, Failing: 2, FailingMs: 7, Failed: failed}, v.Kinds[0].Alarms)
	require.Equal(t, kind{Name: "unhosted", Hosts: []host{}, Messages: work{Pending: 5, Overdue: 4, OverdueMs: late}}, v.Kinds[1])
	require.Equal(t, work{Pending: 9}, v.Kinds[2].Messages)
	require.Empty(t, v.Findings, "the doctor's finding explains the recent failures")
}
