package command

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

const damagedKeys, sectorBytes = 100, 512

func markerOf(number int) string { return fmt.Sprintf("value%06d", number) }

// stoppedMembers are the directories of three members that each have all keys.
type stoppedMembers struct {
	c *cluster.Cluster
	// lines are those of a backup of the intact directories.
	lines []string
}

func newStoppedMembers(t *testing.T) stoppedMembers {
	c := cluster.New(t, cluster.Setup{Disk: t.TempDir()})
	nodes := startMembers(c)
	var file strings.Builder
	for i := range damagedKeys {
		fmt.Fprintf(&file, `{"key":"key%03d","value":"<<\"%s%s\">>"}`+"\n", i, markerOf(i), strings.Repeat("x", 8000))
	}
	cluster.OnFirst(t, c, 0, file.String()+fmt.Sprintf(`{"keys":%d}`+"\n", damagedKeys), "restore")
	for number := 1; number <= 3; number++ {
		require.Eventually(t, func() bool { return hasAllKeys(t, c.Disk(number)) }, time.Minute, 50*time.Millisecond)
	}
	for _, n := range nodes {
		n.Kill()
	}
	for _, n := range startMembers(c) {
		require.Zero(t, n.Exit())
	}
	return readStoppedMembers(t, c)
}

func readStoppedMembers(t *testing.T, c *cluster.Cluster) stoppedMembers {
	intact, _ := backupOfDirs(t, c, 0, []int{1, 2, 3})
	return stoppedMembers{c, strings.Split(intact, "\n")}
}

func startMembers(c *cluster.Cluster) (nodes []*cluster.Shell) {
	for number := 1; number <= 3; number++ {
		nodes = append(nodes, c.StartShell(number))
	}
	for _, n := range nodes {
		n.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
	}
	return nodes
}

// hasAllKeys reads a copy of the directory of a running node.
func hasAllKeys(t *testing.T, dir string) bool {
	copied := t.TempDir()
	if os.CopyFS(copied, os.DirFS(dir)) != nil {
		return false
	}
	file, _, _ := cluster.Command{}.Run(t, "backup", "--from-dir", copied)
	return strings.Contains(file, fmt.Sprintf(`{"keys":%d}`, damagedKeys))
}

// damaged returns a copy of a directory after a change to each of its files.
func (m stoppedMembers) damaged(t *testing.T, number int, change func(name string, content []byte)) (dir string) {
	dir = t.TempDir()
	entries, err := os.ReadDir(m.c.Disk(number))
	require.NoError(t, err)
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(m.c.Disk(number), entry.Name()))
		require.NoError(t, err)
		change(entry.Name(), content)
		require.NoError(t, os.WriteFile(filepath.Join(dir, entry.Name()), content, 0o600))
	}
	return dir
}

// atEachCopy returns a change that damages each copy of the value of a key, given its offset.
func atEachCopy(key int, damage func(content []byte, at int)) func(string, []byte) {
	return func(_ string, content []byte) {
		for at := 0; ; at++ {
			next := bytes.Index(content[at:], []byte(markerOf(key)))
			if next < 0 {
				return
			}
			at += next
			damage(content, at)
		}
	}
}

func flipBit(content []byte, at int) { content[at+100] ^= 1 }

func zeroSector(content []byte, at int) { clear(content[at-at%sectorBytes:][:sectorBytes]) }

func zeroMiddle(content []byte, at int) { zeroSector(content, at+5000) }

// zeroHead zeroes the sectors with the key and the start of its value.
func zeroHead(content []byte, at int) {
	zeroSector(content, max(at-100, 0))
	zeroSector(content, at)
}

func salvageDirs(t *testing.T, want int, dirs ...string) (lines []string, notices string) {
	t.Helper()
	args := []string{"backup"}
	for _, dir := range dirs {
		args = append(args, "--from-dir", dir)
	}
	file, notices, status := cluster.Command{}.Run(t, args...)
	require.Equal(t, want, status, notices)
	return strings.Split(file, "\n"), notices
}

// requireAllKeys compares without testify, whose report would have all values.
func (m stoppedMembers) requireAllKeys(t *testing.T, lines []string) {
	t.Helper()
	require.True(t, slices.Equal(slices.Sorted(slices.Values(m.lines)), slices.Sorted(slices.Values(lines))), "%d of %d lines", len(lines), len(m.lines))
}

func TestBackupFromDamagedDirectories(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	testDamagedDirectories(t, newStoppedMembers(t))
}

func TestBackupFromDamagedDirectoriesOfOldFormat(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := cluster.New(t, cluster.Setup{Disk: release.Directories(t, "stopped-0.6")})
	testDamagedDirectories(t, readStoppedMembers(t, c))
}

func testDamagedDirectories(t *testing.T, m stoppedMembers) {
	damagedAll := func(t *testing.T, change func(number int) func(string, []byte)) (dirs []string) {
		for number := 1; number <= 3; number++ {
			dirs = append(dirs, m.damaged(t, number, change(number)))
		}
		return dirs
	}
	t.Run("a bit in one value each", func(t *testing.T) {
		lines, notices := salvageDirs(t, 0, damagedAll(t, func(number int) func(string, []byte) { return atEachCopy(number, flipBit) })...)
		m.requireAllKeys(t, lines)
		require.Equal(t, 3, strings.Count(notices, "keys with a damaged value: 1"))
		require.Contains(t, notices, "no acknowledged write is missing")
	})
	t.Run("one record each", func(t *testing.T) {
		lines, notices := salvageDirs(t, 9, damagedAll(t, func(number int) func(string, []byte) { return atEachCopy(10*number, zeroHead) })...)
		m.requireAllKeys(t, lines)
		require.Equal(t, 3, strings.Count(notices, "records may be missing or outdated"))
		require.Contains(t, notices, "keys to check: 0")
		require.Contains(t, notices, "acknowledged writes may be missing")
	})
	t.Run("all copies of a value", func(t *testing.T) {
		lines, notices := salvageDirs(t, 9, damagedAll(t, func(int) func(string, []byte) { return atEachCopy(7, zeroMiddle) })...)
		require.Contains(t, notices, "could not recover the key key007 ")
		require.Contains(t, notices, "keys that could not be recovered: 1;")
		other := cluster.New(t, cluster.Setup{Size: 1})
		other.StartShell(1, "--size", "1").Expect("cluster", cluster.ClusterLine(1, 1))
		require.Contains(t, cluster.OnFirst(t, other, 0, strings.Join(lines, "\n"), "restore"), restoreSummary(damagedKeys-1, 0, 0))
	})
	t.Run("a whole directory", func(t *testing.T) {
		zeroed := m.damaged(t, 1, func(name string, content []byte) {
			if strings.HasPrefix(name, strings.TrimSuffix(disk.FileName, "db")) {
				clear(content)
			}
		})
		lines, notices := salvageDirs(t, 0, zeroed, m.c.Disk(2), m.c.Disk(3))
		m.requireAllKeys(t, lines)
		require.Contains(t, notices, "skipped a directory that cannot be read: "+zeroed)
		_, notices = salvageDirs(t, 1, zeroed)
		require.Contains(t, notices, "no backup was written")
	})
	t.Run("random places", func(t *testing.T) {
		for seed := range uint64(4) {
			chance := rand.New(rand.NewPCG(seed, 0))
			file, notices, status := cluster.Command{}.Run(t, "backup", "--from-dir", m.c.Disk(3),
				"--from-dir", m.damaged(t, 1, damageRandomly(chance)), "--from-dir", m.damaged(t, 2, damageRandomly(chance)))
			want := 9
			if strings.Contains(notices, "no acknowledged write is missing") {
				want = 0
			}
			require.Equal(t, want, status, notices)
			m.requireAllKeys(t, strings.Split(file, "\n"))
		}
	})
}

// damageRandomly flips a bit and zeroes a sector in each file with whole sectors.
func damageRandomly(chance *rand.Rand) func(string, []byte) {
	return func(_ string, content []byte) {
		if length := len(content) - len(content)%sectorBytes; length > 0 {
			content[chance.IntN(length)] ^= 1 << chance.IntN(8)
			zeroSector(content, chance.IntN(length))
		}
	}
}
