package disk

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A count that is too low would make a healthy member rejoin, and one that is too high would hide a
// rollback. The segments are short, so seals and commits of the cleaner lie between the batches.
func TestRunsCountEveryBatch(t *testing.T) {
	dir, r := memoryDir(t), rand.New(rand.NewPCG(1, 1))
	var runs []paxos.Run
	for range paxos.MaxRuns + 3 {
		s := openSmall(t, dir, 1, 8<<10)
		require.Equal(t, runs[max(len(runs)-paxos.MaxRuns, 0):], s.Runs())
		run := paxos.Run{Incarnation: s.Incarnation()}
		for range r.IntN(8) {
			require.NoError(t, s.Append(append(drawWrites(r), record("k", 1, r.IntN(5000)))))
			require.NoError(t, s.Probe())
			run.Commits++
		}
		runs = append(runs, run)
		require.NoError(t, s.Close())
	}
}

func TestNewMemberIDIsDurable(t *testing.T) {
	dir := memoryDir(t)
	s := open(t, dir, 5)
	require.NoError(t, s.Append([]paxos.Write{record("k", 1, 1)}))
	self := paxos.NodeID{Name: nodeA, Incarnation: s.Incarnation() + 1}
	require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteWipe}, {Kind: paxos.WriteSelf, Self: &self}}))
	require.NoError(t, s.Close())

	s = open(t, dir, 1)
	require.Equal(t, self, s.Self())
	require.Greater(t, s.Incarnation(), self.Incarnation)
	require.Zero(t, replica(t, s).Acceptor.Len())
}

// The file is not synced, so a power cut can leave anything in it. Damage must never yield other
// marks.
func TestDamagedMarksAreIgnored(t *testing.T) {
	dir := memoryDir(t)
	s := open(t, dir, 5)
	require.Zero(t, s.Marks())
	mark := paxos.Mark{Member: s.Self(), Incarnation: 5, Commits: 7}
	saved := paxos.SavedMarks{Cluster: 3, Epoch: 2, Writer: paxos.Run{Incarnation: 5, Commits: 9}, Marks: []paxos.Mark{mark, mark}}
	require.NoError(t, s.SaveMarks(saved))
	path := filepath.Join(dir, MarksName)
	intact, err := os.ReadFile(path)
	require.NoError(t, err)
	for i := range intact {
		flipped := append([]byte(nil), intact...)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{intact[:i], flipped} {
			require.NoError(t, os.WriteFile(path, damaged, 0o600))
			require.Zero(t, s.Marks(), "byte %d", i)
		}
	}

	saved.Marks = saved.Marks[:1] // shorter than the file
	require.NoError(t, s.SaveMarks(saved))
	require.NoError(t, s.Close())
	require.ErrorIs(t, s.SaveMarks(saved), ErrClosed)
	require.Equal(t, saved, open(t, dir, 6).Marks())
}
