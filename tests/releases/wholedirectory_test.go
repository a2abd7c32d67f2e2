package releases

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// The cluster has one member, so no other can supply what the directory loses. A backup has the
// values, ties and revs of all keys.
func TestDirectoryOfReleaseOpensWhole(t *testing.T) {
	release.EachOf(t, release.Since(release.V05), func(t *testing.T, r release.Release) {
		c := cluster.New(t, cluster.Setup{Size: 1, Disk: t.TempDir()})
		start := func(program string) *cluster.Shell {
			s := c.StartProgram(program, 1, "--emptiable-bucket", "jobs")
			s.Expect("cluster", cluster.ClusterLine(1, 1))
			return s
		}
		backup := func(program string) []string {
			return slices.Sorted(strings.Lines(cluster.ProgramOnFirst(t, program, c, 0, "", "backup")))
		}
		old := start(r.Program)
		cluster.ProgramOnFirst(t, r.Program, c, 0, strings.Repeat("long", 1<<18), "kv", "set", "long", "-")
		for _, command := range []string{
			"put permanent {v,1}", "put lease v --until +1h", "put tied v --key lease", "put job v --bucket jobs",
			"kv set replaced first", "kv set replaced " + strings.Repeat("second", 100), "kv set deleted v", "kv delete deleted",
			"kv commit set left 1 set right 1",
		} {
			cluster.ProgramOnFirst(t, r.Program, c, 0, "", strings.Fields(command)...)
		}
		written := backup(r.Program)
		require.Contains(t, written, "{\"keys\":8}\n")
		old.Kill()

		start(cluster.Program(t))
		require.Equal(t, written, backup(cluster.Program(t)))
	})
}
