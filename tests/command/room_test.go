package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// startWithQuotas starts one member for each quota.
func startWithQuotas(t *testing.T, quotas ...string) *cluster.Cluster {
	c := cluster.New(t, cluster.Setup{Size: len(quotas)})
	var shells []*cluster.Shell
	var numbers []int
	for i, quota := range quotas {
		shells, numbers = append(shells, c.StartShell(i+1, "--limits", "stored="+quota)), append(numbers, i+1)
	}
	for _, s := range shells {
		s.Expect("cluster", cluster.ClusterLine(len(quotas), numbers...))
	}
	return c
}

// backupOfValues returns a backup of the mutable keys from 0 to count-1, with values of 10 KiB.
func backupOfValues(count int) string {
	var lines []string
	for i := range count {
		lines = append(lines, fmt.Sprintf(`{"key":"%d","value":"<<\"%s\">>","ties":["{mutable,true}"]}`, i, strings.Repeat("x", 10<<10)))
	}
	return cluster.BackupOf(lines...)
}

// The quota has been raised on all members but the last.
func TestDoctorLetsMemberWithLowerQuotaRestart(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := startWithQuotas(t, "8M", "8M", "100K")
	require.Contains(t, cluster.OnFirst(t, c, 0, backupOfValues(60), "restore"), "restored: 60,")
	const finding = "and has less room than the other members"
	doctor := func(args ...string) (string, int) {
		out, _, status := cluster.Command{Cookie: c.Cookie()}.Run(t, append([]string{"doctor", c.At(3)}, args...)...)
		return out, status
	}
	expect.Eventually(t, "the member falls behind", func() (bool, any) {
		out, _ := doctor()
		return strings.Contains(out, finding), out
	})
	out, status := doctor("--wait")
	require.Zero(t, status)
	require.Contains(t, out, finding)
}

func TestRestoreWritesNothingUnlessItFits(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := startWithQuotas(t, "200K")
	refusal := cluster.OnFirst(t, c, 8, backupOfValues(30), "restore")
	require.Regexp(t, `nothing was put: .* a quota of 200.0 KiB, and needs at least 304.\d KiB.*--limits stored=1M`, refusal)
	require.Contains(t, cluster.OnFirst(t, c, 0, "", "backup"), `"keys":0`)

	require.Contains(t, cluster.OnFirst(t, c, 0, backupOfValues(10), "restore"), "restored: 10,")
	require.Contains(t, cluster.OnFirst(t, c, 8, backupOfValues(30), "restore"), "needs at least 304.")
	require.Contains(t, cluster.OnFirst(t, c, 0, backupOfValues(20), "restore"), "restored: 20,", "the backup of a full cluster")
	require.Contains(t, cluster.OnFirst(t, c, 0, backupOfValues(20), "restore", "--overwrite"), "restored: 20,")
}
