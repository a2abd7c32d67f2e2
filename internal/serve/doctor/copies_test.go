package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func TestSummaryCountsEachRole(t *testing.T) {
	f := healthy(7, 3)
	node(f, 1).Report.Role = status.RoleStandby
	node(f, 4).Report.Role = status.RoleStandby
	node(f, 5).Report.Role = status.RoleSeatless
	node(f, 6).Report.Retains = true
	var out strings.Builder
	require.NoError(t, doctor.Print(&out, *f, doctor.Diagnose(*f)))
	require.Contains(t, out.String(), "2 spares, 1 standby, 1 seatless node")
	require.Regexp(t, "(?s)node1@h +member.*node4@h +standby.*node5@h +seatless.*node6@h +retaining", out.String())
}

func TestNodeThatIsBehindBlocksRestarts(t *testing.T) {
	for i, state := range map[int]string{1: "behind", 4: "copying"} {
		f := healthy(4, 3)
		r := node(f, i).Report
		r.Role, r.Behind = status.RoleStandby, 1
		found := doctor.Diagnose(*f)
		require.Len(t, found, 1)
		require.False(t, found[0].Lasting)
		require.Equal(t, state, doctor.State(r))
	}
}

func TestComparisonMustBeNewerThanTheWait(t *testing.T) {
	f := healthy(4, 3)
	require.Empty(t, f.UncomparedCopy(0), "nodes without anti-entropy")
	node(f, 2).Report.CopyAge = 3000
	require.Empty(t, doctor.Diagnose(*f))
	require.Contains(t, f.UncomparedCopy(2*time.Second), "node2@h")
	require.Empty(t, f.UncomparedCopy(4*time.Second))
}
