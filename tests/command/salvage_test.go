package command

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// backupOfDirs runs a backup of the directories of some nodes, without a cookie.
func backupOfDirs(t *testing.T, c *cluster.Cluster, want int, numbers []int, flags ...string) (file, notices string) {
	t.Helper()
	args := append([]string{"backup"}, flags...)
	for _, number := range numbers {
		args = append(args, "--from-dir", c.Disk(number))
	}
	file, notices, status := cluster.Command{}.Run(t, args...)
	require.Equal(t, want, status, notices)
	return file, notices
}

var savedKeyAndValue = regexp.MustCompile(`"key":.*,"rev":|"kind":.*`)

func TestBackupFromDirectoriesAfterLossOfMajority(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := cluster.New(t, cluster.Setup{Disk: t.TempDir()})
	var nodes []*cluster.Shell
	for number := 1; number <= 3; number++ {
		nodes = append(nodes, c.StartShell(number, "--emptiable-bucket", "jobs", "--bucket", "fixed"))
	}
	for _, n := range nodes {
		n.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
	}
	nodes[2].Kill() // so node 1 has every write, and node 3 has none
	for _, command := range []string{
		"put permanent {1.5,<<0,255>>,#{a=>[b]}}",
		"put {app,tied} 1 --key permanent",
		"put lease 1 --until +1h",
		fmt.Sprintf("put <<%q>> long", strings.Repeat("k", 600)),
		"commit set from 100 set to 100 set deleted 1",
		"commit set from 90 set to 110 delete deleted",
		"put " + recordKey("a", "x") + " {idle,1,#{alarm=>{1000,1000,7}}} --mutable",
		"put " + hintKey + " 0 --mutable",
		"put emptied 1 --bucket jobs",
		"empty jobs",
		"put job 2 --bucket jobs",
		"put setting 3 --bucket fixed",
	} {
		cluster.OnFirst(t, c, 0, "", strings.Fields(command)...)
	}
	online := make(map[string]string)
	for _, flags := range []string{"", "--bucket jobs", "--prefix {app}"} {
		online[flags] = cluster.OnFirst(t, c, 0, "", strings.Fields("backup "+flags)...)
	}
	require.Contains(t, online[""], `{"keys":9}`)
	nodes[1].Kill()
	file, notices := backupOfDirs(t, c, 1, []int{1})
	require.Empty(t, file)
	require.Contains(t, notices, "in use")
	nodes[0].Kill()

	for flags, want := range online {
		file, notices = backupOfDirs(t, c, 0, []int{3, 2, 1}, strings.Fields(flags)...)
		require.ElementsMatch(t, strings.Split(want, "\n"), strings.Split(file, "\n"))
		require.Contains(t, notices, "no acknowledged write is missing")
	}
	_, notices = backupOfDirs(t, c, 1, []int{1}, "--bucket", "mistyped")
	require.Regexp(t, `no bucket "mistyped", only .*"jobs"`, notices)
	_, notices = backupOfDirs(t, c, 9, []int{1, 2}, "--prefix", `{"app"}`)
	require.Contains(t, notices, "but some begin with {app}")
	file, notices = backupOfDirs(t, c, 9, []int{1})
	require.Contains(t, notices, "acknowledged writes may be missing")
	require.Regexp(t, "the backup is incomplete: .*can be restored.*new cluster", notices)

	other := cluster.New(t, cluster.Setup{Size: 1})
	other.StartShell(1, "--size", "1").Expect("cluster", cluster.ClusterLine(1, 1))
	require.Contains(t, cluster.OnFirst(t, other, 0, file, "restore"), restoreSummary(9, 0, 0))
	restored := cluster.OnFirst(t, other, 0, "", "backup")
	require.ElementsMatch(t, savedKeyAndValue.FindAllString(online[""], -1), savedKeyAndValue.FindAllString(restored, -1))
}
