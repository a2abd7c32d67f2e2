package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// fullVolume returns a volume with a history and no free block. Without its reserve, the tree's
// file ends with its last page.
func fullVolume(t *testing.T, h treetest.History, hasReserve bool, o vfstest.Options) *vfstest.FS {
	fsys := simulate(t, h.Last(t), o)
	if !hasReserve {
		file, err := fsys.Open(filepath.Join(oldDir, FileName), os.O_RDWR)
		require.NoError(t, err)
		old, err := tree.Open(fsys, file, oldDir)
		require.NoError(t, err)
		plan, err := old.Plan(func(int64) error { return nil })
		require.NoError(t, err)
		require.NoError(t, errors.Join(file.Truncate(plan.Unread(plan.First())), file.Sync(), file.Close()))
	}
	fsys.Resize(fsys.Used())
	return fsys
}

func TestFullVolumeConverts(t *testing.T) {
	for _, hasReserve := range []bool{true, false} {
		for _, o := range []vfstest.Options{{}, {CopyOnWrite: true}} {
			requireConverted(t, fullVolume(t, treetest.Deep, hasReserve, o), treetest.Deep.LastContent(), "%v, %+v", hasReserve, o)
		}
	}
	quota := fullVolume(t, treetest.Deep, true, vfstest.Options{}).Used()
	requireConverted(t, simulate(t, treetest.Deep.Last(t), vfstest.Options{Quota: quota}), treetest.Deep.LastContent(), "a quota")
}

// The default batch is longer than this whole volume.
func TestConversionShortensBatchesThatLackSpace(t *testing.T) {
	fsys := fullVolume(t, treetest.Deep, false, vfstest.Options{})
	s, err := openWith(oldDir, treetest.Node, 1, options{fs: fsys})
	require.NoError(t, err)
	defer s.Close()
	require.Equal(t, treetest.Deep.LastContent(), treetest.ContentOf(loaded(t, s)))
}

// The other program takes each block as soon as it is free, from any step on.
func TestConversionResumesAfterLackOfSpace(t *testing.T) {
	refused := 0
	for step := 1; step < 100; step += 7 {
		fsys, steps := fullVolume(t, treetest.Deep, false, vfstest.Options{}), 0
		fsys.Intercept(func(op vfstest.Op, _ string) error {
			if op != vfstest.OpRead {
				steps++
				if steps == step {
					fsys.TakeFreeSpace(true)
				}
			}
			return nil
		})
		if _, err := startOld(fsys); err != nil {
			require.ErrorIs(t, err, ErrNoSpace)
			require.Regexp(t, `free \d+ MiB`, err.Error())
			refused++
		}
		fsys.Intercept(nil)
		fsys.ReturnSpace()
		requireConverted(t, fsys, treetest.Deep.LastContent(), "step %d", step)
	}
	require.Greater(t, refused, 5)
}

// crashes calls check with the file system after a kill at each step of a start, and at its end.
func crashes(t *testing.T, fsys *vfstest.FS, check func(killed *vfstest.FS, step int)) {
	var all []*vfstest.FS
	fsys.Intercept(func(op vfstest.Op, _ string) error {
		if op != vfstest.OpRead {
			all = append(all, fsys.Clone(uint64(len(all))))
		}
		return nil
	})
	_, err := startOld(fsys)
	require.NoError(t, err)
	for step, killed := range append(all, fsys.Clone(0)) {
		check(killed, step)
	}
}

// requireResumes requires that earlier releases find all data or a later format, and that a start
// finds all data.
func requireResumes(t *testing.T, fsys *vfstest.FS, want treetest.Content, what string) {
	t.Helper()
	got, _, err := readOld(t, fsys, oldDir)
	if err != nil {
		require.ErrorContains(t, err, "unknown format: 7", what)
	} else {
		require.Equal(t, want, got, what)
	}
	requireConverted(t, fsys, want, what)
}

func powerCut(fsys *vfstest.FS, seed uint64) *vfstest.FS {
	cut := fsys.Clone(seed)
	cut.PowerCut()
	return cut
}

func TestConversionResumesAfterCrash(t *testing.T) {
	parts.Long(t)
	want := treetest.Deep.LastContent()
	crashes(t, fullVolume(t, treetest.Deep, false, vfstest.Options{}), func(killed *vfstest.FS, step int) {
		for seed := range uint64(3) {
			requireResumes(t, powerCut(killed, uint64(step)<<8+seed), want, fmt.Sprintf("a power cut at step %d, seed %d", step, seed))
		}
		requireResumes(t, killed, want, fmt.Sprint("a kill at step ", step))
	})
}

// A start after a kill finds changes that are not durable.
func TestConversionResumesAfterTwoCrashes(t *testing.T) {
	parts.Long(t)
	want := treetest.Twins.LastContent()
	crashes(t, fullVolume(t, treetest.Twins, true, vfstest.Options{}), func(killed *vfstest.FS, first int) {
		for kind, fsys := range map[string]*vfstest.FS{"power cut": powerCut(killed, uint64(first)), "kill": killed} {
			crashes(t, fsys, func(again *vfstest.FS, second int) {
				requireResumes(t, powerCut(again, uint64(first<<16+second)), want,
					fmt.Sprintf("a %s at step %d, and a power cut at step %d", kind, first, second))
			})
		}
	})
}

// The earlier release was killed before it had synced its last commit. The conversion may lose that
// commit, but only as a whole.
func TestConversionSyncsLastCommitOfRelease(t *testing.T) {
	h, name := treetest.Sizes, tree.JournalNames[0]
	all := h.Snapshots(t)
	fsys := simulate(t, all[0], vfstest.Options{})
	file, err := fsys.Open(filepath.Join(oldDir, name), os.O_RDWR)
	require.NoError(t, err)
	_, err = file.WriteAt(all[1][name], 0)
	require.NoError(t, errors.Join(err, file.Close()))
	crashes(t, fsys, func(killed *vfstest.FS, step int) {
		got, err := startOld(powerCut(killed, uint64(step)))
		require.NoError(t, err, "step %d", step)
		require.Contains(t, []treetest.Content{h.Content(1), h.Content(2)}, got)
	})
}
