package doctor_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// setQuota gives node i a quota, of which it uses some megabytes.
func setQuota(f *doctor.Facts, i int, used, limit int64) {
	c := status.Capacity{Stored: used << 20, Quota: status.Usage{Used: used << 20, Limit: limit << 20}, Full: used >= limit}
	if 5*used >= 4*limit {
		c.NearlyFull, c.Cause = true, "stored"
	}
	node(f, i).Report.Room = status.RoomOf(c)
}

// raised returns a cluster in which the first nodes have a higher quota. The others are full and
// behind, and those without a seat are standbys.
func raised(first, nodes, size int) *doctor.Facts {
	f := healthy(nodes, size)
	for i := 1; i <= nodes; i++ {
		setQuota(f, i, 200, 800)
		if i > first {
			setQuota(f, i, 106, 100)
			node(f, i).Report.Role, node(f, i).Report.Behind = status.RoleStandby, 1024
		}
	}
	return f
}

// mayRestart reports whether "doctor --wait" returns if it starts from the given nodes.
func mayRestart(f *doctor.Facts, asked ...int) bool {
	for i := range f.Nodes {
		f.Nodes[i].Asked = slices.Contains(asked, i+1)
	}
	return !slices.ContainsFunc(doctor.Diagnose(*f), func(x doctor.Finding) bool { return !x.Lasting })
}

func TestOnlyUndersizedNodesMayRestart(t *testing.T) {
	f := raised(2, 3, 3)
	require.True(t, mayRestart(f, 3))
	require.False(t, mayRestart(f, 1))
	require.False(t, mayRestart(f, 1, 2, 3))

	f = raised(3, 6, 5)
	for i := 1; i <= 6; i++ {
		require.Equal(t, i > 3, mayRestart(f, i), name(i))
	}
}

func TestUndersizedNodeMayRestartAfterHigherQuotaHasFilledToo(t *testing.T) {
	f := raised(2, 3, 3)
	setQuota(f, 1, 800, 800)
	setQuota(f, 2, 800, 800)
	require.True(t, mayRestart(f, 3))
}

func TestOnlyFullNodeOfVacatedSeatMayRestart(t *testing.T) {
	f := healthy(3, 3)
	vacate(f, 3)
	require.False(t, mayRestart(f, 3), "it is about to take its seat")
	setQuota(f, 3, 106, 100)
	require.True(t, mayRestart(f, 3))
	require.False(t, mayRestart(f, 1))
}

func TestFullNodeThatIsBehindMayNotRestartOtherwise(t *testing.T) {
	for what, change := range map[string]func(*doctor.Facts){
		"another member is behind": func(f *doctor.Facts) { node(f, 1).Report.Behind = 1 },
		"another member merges":    func(f *doctor.Facts) { node(f, 1).Report.Voting = false },
		"another member is down":   func(f *doctor.Facts) { gone(f, 1, doctor.Refused) },
		"it does not vote":         func(f *doctor.Facts) { node(f, 3).Report.Voting = false },
		"it is only nearly full":   func(f *doctor.Facts) { setQuota(f, 3, 90, 100) },
		"the limits are about equal": func(f *doctor.Facts) {
			setQuota(f, 1, 100, 102)
			setQuota(f, 2, 100, 102)
		},
	} {
		f := raised(2, 3, 3)
		change(f)
		require.False(t, mayRestart(f, 3), what)
	}
}
