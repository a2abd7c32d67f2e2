//go:build unix

package releases

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// Node 2 needs node 1 for a quorum, and has its marks.
func TestDowngradeKeepsMemberWhoseFileWasShrunk(t *testing.T) {
	release.EachOf(t, release.Since(release.V05), func(t *testing.T, r release.Release) {
		c := cluster.New(t, cluster.Setup{Disk: t.TempDir()})
		one, two, three := c.StartShell(1), c.StartShell(2), c.StartShell(3)
		for _, s := range []*cluster.Shell{one, two, three} {
			s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		}
		put := func(key string) {
			expect.Eventually(t, "the put of "+key, func() (bool, any) {
				reply, err := one.Do(fmt.Sprintf("put <<%q>> 1", key))
				return err == nil && strings.HasPrefix(reply, "{ok,"), reply
			})
		}
		put("before")
		one.Kill()
		three.Kill()
		growAndShrink(t, c.Disk(1))
		one = c.StartProgram(r.Program, 1)
		put("after")
		require.Equal(t, awaitValue(t, two, "before"), awaitValue(t, one, "before"))
	})
}

// growAndShrink writes and deletes so much in a directory that a start reads its tree in one pass,
// and shrinks it.
func growAndShrink(t *testing.T, dir string) {
	reader, err := disk.OpenReader(dir)
	require.NoError(t, err)
	name := reader.Self().Name
	reader.Close()

	s, err := disk.Open(dir, name, 1)
	require.NoError(t, err)
	entry := &paxos.Entry{Value: paxos.Value(make([]byte, 1<<20))}
	for _, kind := range []paxos.WriteKind{paxos.WriteRecord, paxos.WriteDrop} {
		var ws []paxos.Write
		for i := range 65 {
			ws = append(ws, paxos.Write{Kind: kind, Record: paxos.KeyRecord{Key: paxos.Key(fmt.Sprint(i)), Held: paxos.Held{Entry: entry}}})
		}
		require.NoError(t, s.Append(ws))
	}
	require.NoError(t, s.Close())

	s, err = disk.Open(dir, name, 1)
	require.NoError(t, err)
	require.NoError(t, s.Load(func(paxos.Write) {}))
	shrinkage := s.(disk.SpaceKeeper).Shrinkage()
	require.Less(t, shrinkage.After, shrinkage.Before/10)
	require.NoError(t, s.Close())
}
