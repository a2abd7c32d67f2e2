//go:build unix

package releases

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// A current node opens the data directory of each release, which the release then refuses.
func TestReleasesRefuseConvertedDirectory(t *testing.T) {
	release.EachInEveryRun(t, func(t *testing.T, r release.Release) {
		c := cluster.New(t, cluster.Setup{Size: 1, Disk: t.TempDir()})
		old := c.StartProgram(r.Program, 1)
		old.Expect("put k v", "{ok,v}")
		old.Kill()
		halfConverted := t.TempDir()
		require.NoError(t, os.CopyFS(halfConverted, os.DirFS(c.Disk(1))))

		current := c.StartShell(1)
		current.Expect("get k", "{ok,v}")
		current.Kill()
		require.Contains(t, current.Log(), "converted the data directory")
		requireRefusal(t, r, c.Disk(1))

		// The first step that a release can notice puts the anchor over the start of the tree.
		anchor, tree := filesIn(t, c.Disk(1))[disk.FileName], filesIn(t, halfConverted)[disk.FileName]
		require.NoError(t, os.WriteFile(filepath.Join(halfConverted, disk.FileName), []byte(anchor+tree[len(anchor):]), 0o600))
		requireRefusal(t, r, halfConverted)
	})
}

// requireRefusal runs each command of a release that opens a data directory.
func requireRefusal(t *testing.T, r release.Release, dir string) {
	before := filesIn(t, dir)
	for since, args := range map[release.Version][]string{
		release.V01: {"1", "--size", "1", "--routes", "node9@127.0.0.1:9", "--no-shell", "--data-dir", dir},
		release.V02: {"rename", cluster.Name(1) + "=" + cluster.Name(2), "--data-dir", dir},
		release.V06: {"backup", "--from-dir", dir},
	} {
		if !slices.Contains(release.Since(since), r.Version) {
			continue
		}
		_, errs, status := cluster.Command{Program: r.Program, Cookie: "c"}.Run(t, args...)
		require.NotZero(t, status, errs)
		require.Contains(t, errs, "unknown format: 7")
		require.True(t, maps.Equal(before, filesIn(t, dir)), "%s has changed the directory", strings.Join(args, " "))
	}
}

// filesIn returns the contents of the files in a directory, by name.
func filesIn(t *testing.T, dir string) map[string]string {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	files := make(map[string]string)
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		require.NoError(t, err)
		files[entry.Name()] = string(content)
	}
	return files
}

// Each member converts its directory and keeps its seat. Then each is reset for the downgrade, so
// all data in the end has come from other members.
func TestUpgradeConvertsAndDowngradeResetsOneMemberAtATime(t *testing.T) {
	release.EachOf(t, []release.Version{release.V06}, func(t *testing.T, r release.Release) {
		d := startWithData(t, r.Program, 3)
		epoch := d.nodes[1].metrics("cluster_epoch")
		for number := 1; number <= 3; number++ {
			d.restart(cluster.Program(t), number)
		}
		d.awaitOnAll(epoch) // none was taken for rolled back, and replaced
		for number := 1; number <= 3; number++ {
			d.reset(r.Program, number)
		}
		d.requireData()
	})
}

// The other members know of writes that the copy lacks.
func TestRollbackToCopyOfReleaseIsDetectedAfterConversion(t *testing.T) {
	release.EachOf(t, []release.Version{release.V06}, func(t *testing.T, r release.Release) {
		d, older := startWithData(t, r.Program, 3), filepath.Join(t.TempDir(), "copy")
		d.kill(1)
		require.NoError(t, os.CopyFS(older, os.DirFS(d.c.Disk(1))))
		d.start(r.Program, 1)
		d.kill(3) // the next writes need the first member
		d.start(r.Program, 3)
		d.kill(1)
		require.NoError(t, os.RemoveAll(d.c.Disk(1)))
		require.NoError(t, os.Rename(older, d.c.Disk(1)))

		d.start(cluster.Program(t), 1)
		require.Contains(t, d.nodes[1].Log(), "rolled back")
		d.awaitMembers()
		d.requireData()
	})
}
