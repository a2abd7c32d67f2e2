package tree

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
)

// A power cut leaves any sectors of the last commit. The commit counts only if it has all.
func TestTornCommitIsDropped(t *testing.T) {
	const sectors = 4
	all, name := treetest.Sizes.Snapshots(t), JournalNames[0]
	for kept := range 1 << sectors {
		journal := slices.Clone(all[0][name])
		for i := range sectors {
			if at := (1 + i) * sectorSize; kept>>i&1 == 1 {
				copy(journal[at:at+sectorSize], all[1][name][at:])
			}
		}
		commits := 1
		if kept == 1<<sectors-1 {
			commits = 2
		}
		files := all[0].With(name, journal)
		requireContent(t, treetest.Sizes.Content(commits), files, "%04b", kept)
		require.EqualValues(t, commits, open(t, files).Runs[0].Commits)
	}
}

// The node was killed before the checkpoint of its first journal had ended, and the second one had
// three commits. Both had been in use before.
func TestCorruptJournalsAreDetected(t *testing.T) {
	h, chance := treetest.Rotating, rand.New(rand.NewPCG(3, 3))
	all, other := h.Snapshots(t)[2*h.Sectors:], treetest.Sizes.Last(t)
	last := h.Last(t).With(treetest.FileName, all[0][treetest.FileName])
	requireContent(t, h.LastContent(), last)
	for i, name := range JournalNames {
		refused := func(why string, journal []byte) {
			t.Helper()
			_, err := read(t, last.With(name, journal))
			require.ErrorIs(t, err, fault.ErrDamaged, why)
		}
		b := last[name]
		for n := range len(b) {
			if n%sectorSize < 20 || n%101 == 0 {
				refused("truncated", b[:n])
				flipped := slices.Clone(b)
				flipped[n] ^= 1 << chance.IntN(8)
				refused("a flipped bit", flipped)
			}
		}
		refused("missing", nil)
		refused("too long", append(slices.Clone(b), make([]byte, sectorSize)...))
		refused("swapped", last[JournalNames[1-i]])
		refused("of another node", other[JournalNames[0]])
		for n := range []int{h.Sectors, 2}[i] { // nothing shows that there was a last commit
			lost := slices.Clone(b)
			clear(lost[n*sectorSize:][:sectorSize])
			refused("a lost write", lost)
		}
		if i == 0 {
			for _, earlier := range all[:h.Sectors-1] {
				refused("of an earlier moment", earlier[name])
			}
		}
	}
}

// A tree of an earlier moment is refused if its journals were written again since.
func TestStaleTreeIsDetected(t *testing.T) {
	all := treetest.Sizes.Snapshots(t)
	_, err := read(t, all[3].With(treetest.FileName, all[1][treetest.FileName]))
	require.ErrorIs(t, err, fault.ErrDamaged)
}
