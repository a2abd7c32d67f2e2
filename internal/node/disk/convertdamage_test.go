package disk

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// damageOldFile damages a random file of oldDir in a random way, and describes that. A stale sector
// comes from earlier, if that has the file.
func damageOldFile(t *testing.T, fsys *vfstest.FS, chance *rand.Rand, earlier treetest.Files) (what string) {
	files := simulatedFiles(t, fsys)
	maps.DeleteFunc(files, func(_ string, content []byte) bool { return len(content) == 0 })
	names := append(slices.Sorted(maps.Keys(files)), FileName, FileName, FileName)
	name := names[chance.IntN(len(names))]
	path, content := filepath.Join(oldDir, name), files[name]
	at := chance.IntN(len(content))
	for tries := 0; tries < 100 && content[at] == 0; tries++ {
		at = chance.IntN(len(content))
	}
	sector := at - at%vfs.SectorSize
	switch kind := chance.IntN(9); {
	case kind < 3:
		fsys.FlipBit(path, int64(at), chance.IntN(8))
		return fmt.Sprintf("a bit in %s at %d", name, at)
	case kind < 5:
		fsys.ZeroSector(path, int64(at))
		return fmt.Sprintf("a zeroed sector in %s at %d", name, at)
	case kind < 7 && sector < len(earlier[name]):
		copy(content[sector:min(sector+vfs.SectorSize, len(content))], earlier[name][sector:])
		require.NoError(t, fsys.WriteFile(path, content))
		return fmt.Sprintf("a stale sector in %s at %d", name, at)
	case kind < 7:
		fsys.RevertSector(path, int64(at))
		return fmt.Sprintf("a stale sector in %s at %d", name, at)
	case kind < 8 && name != FileName:
		require.NoError(t, fsys.Remove(path))
		return "no " + name
	}
	fsys.BreakSector(path, int64(at))
	return fmt.Sprintf("an unreadable sector in %s at %d", name, at)
}

// requireReaderReportsDamage requires that a Reader has each record, or reports that it may not.
// It returns how many keys have their accepted entry.
func requireReaderReportsDamage(t *testing.T, fsys vfs.FS, want treetest.Content, what string) (right int) {
	t.Helper()
	r, err := openReaderWith(oldDir, options{fs: fsys})
	if err != nil {
		require.ErrorIs(t, err, ErrDamaged, what)
		require.NotContains(t, err.Error(), fault.ResetAdvice, "the directory may be the last copy")
		return 0
	}
	defer r.Close()
	listed := make(map[paxos.Key]int)
	require.NoError(t, r.EachKey(func(key paxos.Key) error {
		listed[key]++
		return nil
	}), what)
	for key, held := range want.Votes {
		got, err := r.Record(key)
		switch {
		case err != nil:
			require.ErrorIs(t, err, ErrDamaged, what)
		case got.HasLostEntry():
			require.Contains(t, r.DamagedKeys(), key, what)
		case r.LostState() == nil || assert.ObjectsAreEqual(held, got.Held):
			require.Equal(t, held.Entry, got.Held.Entry, what)
			require.Equal(t, 1, listed[key], what)
			right++
		}
	}
	return right
}

// requireNoWrongStart requires that a start has all data or reports what it lacks, and that the
// next one does so too. It returns the error of that one.
func requireNoWrongStart(t *testing.T, fsys *vfstest.FS, want treetest.Content, what string) (refusal error) {
	t.Helper()
	for range 2 {
		refusal = startAndCompare(t, fsys, want, what)
		if refusal != nil {
			require.ErrorIs(t, refusal, ErrDamaged, what)
		}
	}
	return refusal
}

func startAndCompare(t *testing.T, fsys *vfstest.FS, want treetest.Content, what string) error {
	s, err := openOld(fsys, treetest.Node)
	if err != nil {
		return err
	}
	defer s.Close()
	var ws []paxos.Write
	err = s.Load(func(w paxos.Write) {
		if w.Record.HasLostEntry() {
			w.Record.Held.Entry = w.Record.Held.Entry.WithValue(want.Votes[w.Record.Key].Entry.Value)
		}
		ws = append(ws, w)
	})
	if err == nil && s.LostState() == nil {
		require.Equal(t, want, treetest.ContentOf(ws), what)
	}
	return err
}

// isUndetectable reports whether no release can notice the damage, because nothing shows that there
// was a last commit. The marks of the other members detect that.
func isUndetectable(t *testing.T, fsys vfs.FS, h treetest.History) bool {
	got, old, err := readOld(t, fsys, oldDir)
	if err != nil {
		return false
	}
	_, intact, err := readOld(t, simulate(t, h.Last(t), vfstest.Options{}), oldDir)
	require.NoError(t, err)
	if slices.Equal(old.Runs, intact.Runs) {
		return false
	}
	require.Equal(t, h.Content(len(h.Batches)-1), got)
	return true
}

func TestDamagedTreeIsNeverConverted(t *testing.T) {
	parts.Repetition(t)
	for _, h := range []treetest.History{treetest.Deep, treetest.Mixed, treetest.Rotating} {
		all, want, refused := h.Snapshots(t), h.LastContent(), 0
		for seed := range uint64(40) {
			fsys, chance := simulate(t, all[len(all)-1], vfstest.Options{}), rand.New(rand.NewPCG(seed, 1))
			what := h.Name + ": " + damageOldFile(t, fsys, chance, all[chance.IntN(len(all))])
			damaged := fsys.Clone(0)
			if isUndetectable(t, damaged, h) {
				continue
			}
			requireReaderReportsDamage(t, damaged, want, what)
			if err := requireNoWrongStart(t, fsys, want, what); err != nil {
				refused++
				require.ErrorContains(t, err, "backup --from-dir", what)
				require.True(t, maps.EqualFunc(simulatedFiles(t, damaged), simulatedFiles(t, fsys), slices.Equal), what)
			}
		}
		require.Greater(t, refused, 5, h.Name)
	}
}

func TestDamageDuringConversionIsDetected(t *testing.T) {
	want, halves := treetest.Deep.LastContent(), []*vfstest.FS{}
	for _, percent := range []int{verifiedPercent + 1, 50, 75, 95} {
		half := simulate(t, treetest.Deep.Last(t), vfstest.Options{})
		interruptAt(t, half, percent)
		halves = append(halves, half)
	}
	refused, salvaged := 0, 0
	for seed := range uint64(120) {
		fsys := halves[seed%4].Clone(seed)
		what := fmt.Sprintf("seed %d: %s", seed, damageOldFile(t, fsys, rand.New(rand.NewPCG(seed, 2)), nil))
		if requireNoWrongStart(t, fsys, want, what) != nil {
			refused++
			salvaged += requireReaderReportsDamage(t, fsys, want, what)
		}
	}
	require.Greater(t, refused, 30)
	require.Greater(t, salvaged, refused*len(want.Votes)/2)
}

// The remaining segments have the state of an unfinished conversion.
func TestConvertedDirectoryStartsWithoutItsLastSegments(t *testing.T) {
	fsys := simulate(t, treetest.Deep.Last(t), vfstest.Options{})
	requireConverted(t, fsys, treetest.Deep.LastContent())
	segments := segmentsIn(t, fsys, oldDir)
	for _, path := range segments[len(segments)/2:] {
		require.NoError(t, fsys.Remove(path))
	}
	s, err := openOld(fsys, treetest.Node)
	require.NoError(t, err)
	defer s.Close()
	require.NotEmpty(t, loaded(t, s))
	require.ErrorIs(t, s.LostState(), ErrDamaged)
}

func TestReaderHasAllKeysAtEachStepOfConversion(t *testing.T) {
	for _, h := range []treetest.History{treetest.Deep, treetest.Rotating} {
		want := h.LastContent()
		crashes(t, simulate(t, h.Last(t), vfstest.Options{}), func(killed *vfstest.FS, step int) {
			if step < 30 || step%5 == 0 {
				what := fmt.Sprint(h.Name, ", step ", step)
				require.Equal(t, len(want.Votes), requireReaderReportsDamage(t, killed, want, what), what)
			}
		})
	}
}

func TestReaderReportsMissingJournal(t *testing.T) {
	r, err := OpenReader(writeOld(t, treetest.Deep.Last(t).With(tree.JournalNames[0], nil)))
	require.NoError(t, err)
	defer r.Close()
	require.ErrorIs(t, r.LostState(), tree.MissingJournal(tree.JournalNames[0]))
	require.NotContains(t, r.LostState().Error(), "reset")
}
