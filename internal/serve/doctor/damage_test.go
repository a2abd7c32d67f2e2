package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func TestRepairedIncidentIsOnlyInTheTable(t *testing.T) {
	f := healthy(3, 3)
	r := node(f, 1).Report
	r.Now, r.Damage = (73 * time.Hour).Microseconds(), status.Damage{Incidents: 1, Repaired: 7}
	r.Scrubs = status.Scrubs{Interval: 1, Completed: status.Scrub{Ended: time.Hour.Milliseconds()}}
	node(f, 2).Report.Scrubs = status.Scrubs{Interval: 1, Running: status.Scrub{Verified: 1, Remaining: 1}}
	var out strings.Builder
	require.NoError(t, doctor.Print(&out, *f, doctor.Diagnose(*f)))
	require.Regexp(t, `^all is well`, out.String())
	require.Regexp(t, `\n\nNODE +LAST SCRUB .*\nnode1@h +3 days ago +no +1 +7 +0\nnode2@h +none yet +50 % +0 +0 +0\n$`, out.String())
}

// A restart is the way to replace a disk, and cannot make a lost value worse.
func TestOnlyPendingRepairsAndRejoinsBlockRestarts(t *testing.T) {
	f := healthy(3, 3)
	loseValues(f, 1, 1, "a")
	overdue(f, 2)
	node(f, 2).Report.Damage.Incidents = status.FailingDiskIncidents
	blocking := func() (count int) {
		for _, x := range doctor.Diagnose(*f) {
			if !x.Lasting {
				count++
			}
		}
		return count
	}
	require.Len(t, doctor.Diagnose(*f), 3)
	require.Zero(t, blocking())
	node(f, 1).Report.Damage.Unrepaired++
	require.Equal(t, "damaged", doctor.State(loseState(f, 3)))
	require.Equal(t, 2, blocking())
}
