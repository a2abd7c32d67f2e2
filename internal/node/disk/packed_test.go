package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// fixedNames is a file system in which only the existing files are writable.
type fixedNames struct{ vfs.FS }

func (s fixedNames) Open(path string, flag int) (vfs.File, error) {
	if _, err := s.Stat(path); err != nil && flag&os.O_CREATE != 0 {
		return nil, fs.ErrPermission
	}
	return s.FS.Open(path, flag)
}

func (fixedNames) Rename(_, _ string) error { return fs.ErrPermission }

func (s fixedNames) Remove(path string) error {
	if _, err := s.Stat(path); err != nil {
		return err
	}
	return fs.ErrPermission
}

// The permissions may be back at the next start.
func TestConversionWithoutNewFilesResumesAfterCrash(t *testing.T) {
	parts.Long(t)
	want := treetest.Twins.LastContent()
	convert := func(fsys *vfstest.FS) error { _, err := startOld(fixedNames{fsys}); return err }
	initial := fullVolume(t, treetest.Twins, true, vfstest.Options{})
	initial.Resize(initial.Used() + 16<<10) // for the table, because this tree has no reserve
	crashEverywhere(t, initial, convert, func(crashed *vfstest.FS) {
		if got, _, err := readOld(t, crashed, oldDir); err == nil {
			require.Equal(t, want, got)
		}
		for _, fsys := range []vfs.FS{crashed.Clone(0), fixedNames{crashed}} {
			got, err := startOld(fsys)
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
	})
}

func TestPackedStoreKeepsReserveFromAnotherProgram(t *testing.T) {
	fsys, all := vfstest.New(vfstest.Options{Size: 4 << 20}), votes(100, 2000)
	s, _ := mustStart(t, fsys)
	require.NoError(t, s.Close())
	s, err := openWith(simulatedDir, nodeA, 1, options{fs: fixedNames{fsys}, segmentBytes: 32 << 10})
	require.NoError(t, err)
	for round := range 10 {
		for i := range all {
			require.NoError(t, s.Append(all[i:i+1]), "round %d", round)
		}
		fsys.TakeFreeSpace(true)
	}
	fsys.PowerCut()
	_, found := mustStart(t, fsys)
	require.Equal(t, stateAfter(all), found)
}

// droppable is a file system whose program can drop its privileges, and then open no file.
type droppable struct {
	vfs.FS
	isDropped bool
}

func (s *droppable) permit() error {
	if s.isDropped {
		return fs.ErrPermission
	}
	return nil
}

func (s *droppable) Open(path string, flag int) (vfs.File, error) {
	if err := s.permit(); err != nil {
		return nil, err
	}
	return s.FS.Open(path, flag)
}

func (s *droppable) Stat(path string) (vfs.Info, error) {
	if err := s.permit(); err != nil {
		return vfs.Info{}, err
	}
	return s.FS.Stat(path)
}

func (s *droppable) Rename(from, to string) error {
	if err := s.permit(); err != nil {
		return err
	}
	return s.FS.Rename(from, to)
}

func (s *droppable) Remove(path string) error {
	if err := s.permit(); err != nil {
		return err
	}
	return s.FS.Remove(path)
}

// startAndDrop returns a store with some records, whose program has dropped its privileges.
func startAndDrop(t *testing.T, fsys *vfstest.FS, all []paxos.Write) *disk {
	privileged := &droppable{FS: fsys}
	s, err := openWith(simulatedDir, nodeA, 1, options{fs: privileged, segmentBytes: 32 << 10})
	require.NoError(t, err)
	for i := range all {
		require.NoError(t, s.Append(all[i:i+1]))
	}
	privileged.isDropped = true
	return s
}

func TestReserveOutlastsDroppedPrivileges(t *testing.T) {
	for name, fill := range map[string]func(*testing.T, *vfstest.FS, *disk){
		"a full volume": func(_ *testing.T, fsys *vfstest.FS, _ *disk) { fsys.TakeFreeSpace(false) },
		"a greedy program after an idle moment": func(t *testing.T, fsys *vfstest.FS, s *disk) {
			require.True(t, s.NeedsReclaim())
			reclaimAll(t, s)
			require.True(t, s.NeedsReclaim(), "an idle store protects its last commit")
			reclaimAll(t, s)
			require.False(t, s.NeedsReclaim())
			fsys.TakeFreeSpace(true)
		},
	} {
		t.Run(name, func(t *testing.T) {
			fsys, all := vfstest.New(vfstest.Options{Size: 4 << 20}), votes(10, 2000)
			s := startAndDrop(t, fsys, all)
			fill(t, fsys, s)
			for i := range 30 * len(all) {
				require.NoError(t, s.Append(all[i%len(all):][:1]), "batch %d", i)
			}
			fsys.PowerCut()
			_, found := mustStart(t, fsys)
			require.Equal(t, stateAfter(all), found)
		})
	}
}

func TestCommitsStopCheckingSegmentsOfHiddenDirectory(t *testing.T) {
	fsys, all := vfstest.New(vfstest.Options{}), votes(100, 8000)
	s := startAndDrop(t, fsys, all)
	require.Eventually(t, func() bool {
		before := fsys.Counters().BytesRead
		return s.Append([]paxos.Write{record("k", 1, 10)}) == nil && fsys.Counters().BytesRead-before < vfs.SectorSize
	}, 5*time.Second, time.Millisecond)
}

// unlistable is a file system whose directories cannot be listed.
type unlistable struct{ vfs.FS }

func (unlistable) List(string) ([]string, error) { return nil, fs.ErrPermission }

// The advice for damage is to reset the directory.
func TestSegmentsThatCannotBeListedAreNotDamaged(t *testing.T) {
	fsys, all := manySegments(t)
	s, err := openWith(simulatedDir, nodeA, 1, options{fs: fsys, segmentBytes: 32 << 10})
	require.NoError(t, err)
	for i := range all { // these use up the packed spare files
		require.NoError(t, s.Append(all[i:i+1]))
	}
	require.NoError(t, s.Close())
	_, err = openWith(simulatedDir, nodeA, 1, options{fs: unlistable{fsys}})
	require.ErrorIs(t, err, ErrNotWritable)
}

// manySegments returns a stopped store with more segments than it may open.
func manySegments(t *testing.T) (*vfstest.FS, []paxos.Write) {
	const maxOpenFiles, otherFiles = 4, 2
	fsys, all := vfstest.New(vfstest.Options{}), votes(100, 8000)
	s, err := openWith(simulatedDir, nodeA, 1, options{fs: fsys, segmentBytes: 32 << 10, maxOpenFiles: maxOpenFiles})
	require.NoError(t, err)
	for i := range all {
		require.NoError(t, s.Append(all[i:i+1]))
	}
	require.Greater(t, len(segmentsIn(t, s.fs, simulatedDir)), 20)
	require.LessOrEqual(t, fsys.OpenFiles(), 2*maxOpenFiles+otherFiles, "the spare files may become segments too")
	require.NoError(t, s.Close())
	return fsys, all
}

func TestLogTakesFewDescriptors(t *testing.T) {
	fsys, all := manySegments(t)
	_, found := mustStart(t, fsys)
	require.Equal(t, stateAfter(all), found)
}

func TestListOfPackedFilesOutlastsBadSector(t *testing.T) {
	intact, all := manySegments(t)
	path, bad := filepath.Join(simulatedDir, FileName), slices.Clone(anchorRootsAt)
	for at := int64(anchorBytes); at < anchorBytes+(16<<10); at += vfs.SectorSize { // the tables
		bad = append(bad, at)
	}
	for _, at := range bad {
		fsys := intact.Clone(0)
		fsys.ZeroSector(path, at)
		_, found := mustStart(t, fsys)
		require.Equal(t, stateAfter(all), found, "the sector at %d", at)
	}
	for _, sectors := range [][]int64{anchorRootsAt, bad[len(anchorRootsAt):]} {
		fsys := intact.Clone(0)
		for _, at := range sectors {
			fsys.FlipBit(path, at, 0)
		}
		s, _, err := tryStart(fsys, nodeA, 1)
		if err == nil { // without the roots, the packed segments are missing
			err = s.LostState()
		}
		require.ErrorIs(t, err, ErrDamaged)
	}
}

func TestReaderHasOuterSegmentsOfBlankAnchor(t *testing.T) {
	fsys, all := manySegments(t)
	for at := int64(0); at < anchorBytes; at += vfs.SectorSize {
		fsys.ZeroSector(filepath.Join(simulatedDir, FileName), at)
	}
	r, err := openReaderWith(simulatedDir, options{fs: fsys})
	require.NoError(t, err)
	defer r.Close()
	require.ErrorIs(t, r.LostState(), ErrDamaged)
	found := 0
	require.NoError(t, r.EachKey(func(paxos.Key) error { found++; return nil }))
	require.Positive(t, found)
	require.Less(t, found, len(all), "no segment was packed")
}
