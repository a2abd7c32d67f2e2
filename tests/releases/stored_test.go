package releases

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// The releases with fixtures, oldest first. docs/internals/fixtures.md has the data.
var (
	withBackups     = []string{"0.2", "0.3", "0.4", "0.5", "0.6", "0.7"}
	withDirectories = withBackups[2:]
)

// isSince reports whether a release is first or a later one.
func isSince(version, first string) bool {
	return slices.Index(withBackups, version) >= slices.Index(withBackups, first)
}

// The release has taken its backup just before its members were killed.
func TestDirectoriesOfReleasesOpenWhole(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for _, version := range withDirectories {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			c := startAll(t, 3, release.Directories(t, "cluster-"+version))
			want := lastingEntries(t, release.Backup(t, version))
			require.Equal(t, want, lastingEntries(t, cluster.OnFirst(t, c, 0, "", "backup")))
			requireProgramContinues(t, c, "opened", version)
		})
	}
}

func TestBackupsOfReleasesRestoreWhole(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for _, version := range withBackups {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			c, backup := startAll(t, 1, t.TempDir()), release.Backup(t, version)
			cluster.OnFirst(t, c, 0, backup, "restore")
			restored := lastingEntries(t, cluster.OnFirst(t, c, 0, "", "backup"))
			require.Equal(t, restorable(lastingEntries(t, backup)), restorable(restored))
			requireProgramContinues(t, c, "restored", version)
		})
	}
}

// The last member has an incomplete copy. In the resize no member votes.
func TestUnfinishedFullMergesOfReleaseComplete(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for fixture, size := range map[string]int{"merge-0.5": 3, "resize-0.5": 4} {
		t.Run(fixture, func(t *testing.T) {
			t.Parallel()
			c := cluster.New(t, cluster.Setup{Disk: release.Directories(t, fixture)})
			nodes := startMembers(c, size)
			cluster.OnFirst(t, c, 0, "", "get", "key000")
			out, errs, status := cluster.Command{Cookie: c.Cookie()}.Run(t, "doctor", "--wait", c.At(1))
			require.Zero(t, status, out+errs)

			nodes[0].Kill() // each quorum now needs the last member
			backup, errs, status := cluster.Command{Cookie: c.Cookie()}.Run(t, "backup", "--at", c.At(size), "--timeout", "30s")
			require.Zero(t, status, errs)
			entries := lastingEntries(t, backup)
			require.Len(t, entries, 300)
			for i, e := range entries {
				require.Equal(t, fmt.Sprintf("key%03d", i), e.Key)
				require.Equal(t, fmt.Sprintf(`<<"value%06d%s">>`, i, strings.Repeat("x", 4000)), e.Value)
			}
		})
	}
}

// startAll starts a cluster of current members on the directories in parent.
func startAll(t *testing.T, size int, parent string) *cluster.Cluster {
	c := cluster.New(t, cluster.Setup{Size: size, Disk: parent})
	startMembers(c, size)
	return c
}

// startMembers starts the first nodes, and waits until each has a quorum and all the others.
func startMembers(c *cluster.Cluster, size int) (nodes []*cluster.Shell) {
	var numbers []int
	for number := 1; number <= size; number++ {
		numbers = append(numbers, number)
		nodes = append(nodes, c.StartShell(number, "--emptiable-bucket", "jobs"))
	}
	for _, s := range nodes {
		s.Expect("cluster", cluster.ClusterLine(size, numbers...))
	}
	return nodes
}

// savedEntry is a line of a backup.
type savedEntry struct {
	Bucket, Key, Value, Rev string
	Ties                    []string
}

// lastingEntries returns the entries of a backup that are tied to no process, sorted by key.
func lastingEntries(t *testing.T, backup string) (entries []savedEntry) {
	for line := range strings.Lines(backup) {
		if !strings.HasPrefix(line, `{"key":`) {
			continue
		}
		e := savedEntry{Bucket: "PaxosKV"} // release 0.2 names none
		require.NoError(t, json.Unmarshal([]byte(line), &e))
		if !slices.ContainsFunc(e.Ties, func(tie string) bool { return strings.HasPrefix(tie, "{pid,") }) {
			entries = append(entries, e)
		}
	}
	require.NotEmpty(t, entries)
	slices.SortFunc(entries, func(a, b savedEntry) int { return strings.Compare(a.Key, b.Key) })
	return entries
}

// restorable omits what a restore creates anew: revs, and the ties that name them.
func restorable(entries []savedEntry) (kept []savedEntry) {
	for _, e := range entries {
		e.Rev = ""
		e.Ties = slices.DeleteFunc(e.Ties, func(tie string) bool {
			return strings.HasPrefix(tie, "{prev,") || strings.HasPrefix(tie, "{since,")
		})
		kept = append(kept, e)
	}
	return kept
}
