package disk

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// oldDir is the data directory on a simulated file system.
var oldDir, _ = filepath.Abs("/old") // fails only without a working directory

func simulate(t *testing.T, files treetest.Files, o vfstest.Options) *vfstest.FS {
	fsys := vfstest.New(o)
	files.With(lockName, []byte{}).Put(t, fsys, oldDir)
	return fsys
}

// openOld has segments and batches that are short enough for the histories.
func openOld(fsys vfs.FS, name string) (*disk, error) {
	return openWith(oldDir, name, 1, options{fs: fsys, segmentBytes: 16 << 10})
}

// startOld starts a node, and stops it again.
func startOld(fsys vfs.FS) (treetest.Content, error) {
	s, err := openOld(fsys, treetest.Node)
	if err != nil {
		return treetest.Content{}, err
	}
	defer s.Close()
	var ws []paxos.Write
	err = s.Load(func(w paxos.Write) { ws = append(ws, w) })
	return treetest.ContentOf(ws), err
}

// readOld reads a directory as earlier releases do.
func readOld(t *testing.T, fsys vfs.FS, dir string) (treetest.Content, tree.Metadata, error) {
	file, err := fsys.Open(filepath.Join(dir, FileName), os.O_RDONLY)
	require.NoError(t, err, "some releases would take the directory for empty")
	defer file.Close()
	old, err := tree.Open(fsys, file, dir)
	if err != nil {
		return treetest.Content{}, tree.Metadata{}, err
	}
	ws := []paxos.Write{{Kind: paxos.WriteMember, Member: old.Member}}
	err = old.Load(func(w paxos.Write) { ws = append(ws, w) })
	return treetest.ContentOf(ws), old.Metadata, err
}

func simulatedFiles(t *testing.T, fsys *vfstest.FS) treetest.Files {
	names, err := fsys.List(oldDir)
	require.NoError(t, err)
	files := make(treetest.Files)
	for _, name := range names {
		files[name] = fsys.ReadFile(filepath.Join(oldDir, name))
	}
	return files
}

// requireConverted starts a node, and requires that nothing of the tree is left.
func requireConverted(t *testing.T, fsys *vfstest.FS, want treetest.Content, what ...any) {
	t.Helper()
	got, err := startOld(fsys)
	require.NoError(t, err, what...)
	require.Equal(t, want, got, what...)
	require.Zero(t, fsys.OpenFiles())
	names, err := fsys.List(oldDir)
	require.NoError(t, err)
	for _, name := range names {
		require.Regexp(t, `^(lock|paxoskv\.db|paxoskv\.db\.(log|spare)-\d+)$`, name, what...)
	}
	require.Len(t, fsys.ReadFile(filepath.Join(oldDir, FileName)), anchorBytes, what...)
}

// interruptAt stops a conversion when it has reached a percentage.
func interruptAt(t *testing.T, fsys *vfstest.FS, percent int) {
	s, err := openOld(fsys, treetest.Node)
	require.NoError(t, err)
	fsys.Intercept(func(vfstest.Op, string) error {
		if done, _ := s.ConversionProgress(); done >= percent {
			s.InterruptLoad()
		}
		return nil
	})
	require.ErrorIs(t, s.Convert(), ErrClosed)
	fsys.Intercept(nil)
	require.NoError(t, s.Close())
}

func writeOld(t *testing.T, files treetest.Files) (dir string) {
	dir = memoryDir(t)
	for name, content := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return dir
}

func TestConversionKeepsEachHistory(t *testing.T) {
	for _, h := range treetest.All {
		fsys := simulate(t, h.Last(t).With(FileName+shrinkingSuffix, []byte("half a copy")), vfstest.Options{Windows: true})
		requireConverted(t, fsys, h.LastContent(), h.Name)
		requireConverted(t, fsys, h.LastContent(), h.Name)
	}
}

// Released nodes wrote these directories, and most were killed with commits in their journals. Each
// format before the current one must have some.
func TestConversionKeepsEachFormat(t *testing.T) {
	const current = format
	for format := 1; format < current; format++ {
		archive, err := os.ReadFile(fmt.Sprintf("testdata/format%d.tar.gz", format))
		require.NoError(t, err)
		directories := treetest.Unpack(t, archive)
		require.NotEmpty(t, directories, "format %d", format)
		for name, files := range directories {
			dir := writeOld(t, files)
			want, old, err := readOld(t, vfs.OS{}, dir)
			require.NoError(t, err)
			s, err := Open(dir, name, 1)
			require.NoError(t, err)
			require.Equal(t, want, treetest.ContentOf(loaded(t, s)), "format %d", format)
			require.Equal(t, old.Self, s.Self())
			require.Equal(t, old.Incarnation+1, s.Incarnation())
			require.Equal(t, old.Runs, s.Runs())
			require.Equal(t, format == 6, s.HadIntents())
			require.Equal(t, format >= 4, len(s.Marks().Marks) > 0)
			require.NoError(t, s.Close())
		}
	}
}

// The batches of the conversion count for no run.
func TestConversionKeepsRuns(t *testing.T) {
	fsys := simulate(t, treetest.Deep.Last(t), vfstest.Options{})
	interruptAt(t, fsys, 60)
	want := []paxos.Run{{Incarnation: 1, Commits: 20}, {Incarnation: 2, Commits: 19}, {Incarnation: 3, Commits: 19}}
	for range 2 {
		s, err := openOld(fsys, treetest.Node)
		require.NoError(t, err)
		require.NoError(t, s.Append([]paxos.Write{record("k", 1, 10)}))
		require.Equal(t, want, s.Runs())
		require.NoError(t, s.Close())
		want = append(want, paxos.Run{Incarnation: uint64(len(want) + 1), Commits: 1})
	}
}

func TestConversionReportsProgress(t *testing.T) {
	fsys := simulate(t, treetest.Deep.Last(t), vfstest.Options{})
	s, err := openOld(fsys, treetest.Node)
	require.NoError(t, err)
	defer s.Close()
	var all []int
	fsys.Intercept(func(vfstest.Op, string) error {
		percent, isDue := s.ConversionProgress()
		require.True(t, isDue)
		require.Positive(t, s.Space().Used)
		all = append(all, percent)
		return nil
	})
	require.NoError(t, s.Convert())
	fsys.Intercept(nil)
	_, isDue := s.ConversionProgress()
	require.False(t, isDue)
	require.True(t, slices.IsSorted(all))
	require.Greater(t, len(slices.Compact(all)), 10)
}

func TestRefusedDirectoryIsNotConverted(t *testing.T) {
	deep := treetest.Deep.Last(t)
	damaged := []byte(strings.ReplaceAll(string(deep[FileName]), strings.Repeat("v", 30_001), strings.Repeat("w", 30_001)))
	start := func(fsys vfs.FS) error {
		_, err := startOld(fsys)
		return err
	}
	for name, test := range map[string]struct {
		files treetest.Files
		use   func(vfs.FS) error
		want  error
	}{
		"a damaged value":   {deep.With(FileName, damaged), start, ErrDamaged},
		"a missing journal": {deep.With(tree.JournalNames[1], nil), start, ErrDamaged},
		"a stop": {deep, func(fsys vfs.FS) error {
			s, err := openOld(fsys, treetest.Node)
			require.NoError(t, err)
			defer s.Close()
			s.InterruptLoad()
			return s.Convert()
		}, ErrClosed},
		"another node": {deep, func(fsys vfs.FS) error {
			_, err := openOld(fsys, "other@1")
			return err
		}, ErrOtherNode},
		"a renaming of other nodes": {deep, func(fsys vfs.FS) error {
			_, err := renameWith(oldDir, Names{New: map[string]string{"other@1": "other@2"}}, options{fs: fsys})
			return err
		}, ErrNames},
	} {
		fsys := simulate(t, test.files, vfstest.Options{})
		before := simulatedFiles(t, fsys)
		require.ErrorIs(t, test.use(fsys), test.want, name)
		require.True(t, maps.EqualFunc(before, simulatedFiles(t, fsys), slices.Equal), name)
	}
}

func TestUnusedTreeAcceptsAnotherName(t *testing.T) {
	s, err := openOld(simulate(t, treetest.Unused.Last(t), vfstest.Options{}), "other@1")
	require.NoError(t, err)
	defer s.Close()
	require.Empty(t, loaded(t, s))
	require.Equal(t, "other@1", s.Self().Name)
}

func TestHalfConvertedDirectory(t *testing.T) {
	half := simulate(t, treetest.Deep.Last(t), vfstest.Options{})
	interruptAt(t, half, 60)
	files := simulatedFiles(t, half)
	require.Less(t, len(files[FileName]), len(treetest.Deep.Last(t)[FileName]))

	_, err := openOld(half, "other@1")
	require.ErrorIs(t, err, ErrOtherNode)

	for name, content := range files.With(lockName, nil) {
		for _, damaged := range [][]byte{nil, content[:len(content)/100]} {
			fsys, what := simulate(t, files.With(name, damaged), vfstest.Options{}), fmt.Sprintf("%s has %d bytes", name, len(damaged))
			err := requireNoWrongStart(t, fsys, treetest.Deep.LastContent(), what)
			if !strings.HasPrefix(name, FileName+".log-") { // a segment may have only a part of a value
				require.Error(t, err, what)
			}
		}
	}
}

func TestRenameConverts(t *testing.T) {
	for _, isHalfConverted := range []bool{false, true} {
		fsys := simulate(t, treetest.Deep.Last(t), vfstest.Options{})
		if isHalfConverted {
			interruptAt(t, fsys, 60)
		}
		r, err := renameWith(oldDir, Names{New: map[string]string{treetest.Node: "new@1"}}, options{fs: fsys})
		require.NoError(t, err)
		s, err := openOld(fsys, "new@1")
		require.NoError(t, err)
		want := treetest.Deep.LastContent()
		member := *want.Member
		member.Config = new(member.Config.Clone())
		want.Member, member.Config.Cluster = &member, r.Cluster
		require.Equal(t, want, treetest.ContentOf(loaded(t, s)))
		require.NoError(t, s.Close())
	}
}

func TestTreeBesideLogIsRefused(t *testing.T) {
	old, fsys := treetest.Deep.Last(t), simulate(t, treetest.Deep.Last(t), vfstest.Options{})
	requireConverted(t, fsys, treetest.Deep.LastContent())
	for _, copied := range []treetest.Files{{FileName: old[FileName]}, old} {
		copied.Put(t, fsys, oldDir)
		before := simulatedFiles(t, fsys)
		_, err := startOld(fsys)
		require.ErrorIs(t, err, ErrDamaged)
		require.ErrorContains(t, err, "two copies were mixed")
		require.True(t, maps.EqualFunc(before, simulatedFiles(t, fsys), slices.Equal))
	}
}

func TestConversionKeepsDataBesideTargetOfLink(t *testing.T) {
	files := treetest.Deep.Last(t)
	dir, otherDisk := writeOld(t, files.With(FileName, nil)), writeOld(t, treetest.Files{"tree": files[FileName]})
	require.NoError(t, os.Symlink(filepath.Join(otherDisk, "tree"), filepath.Join(dir, FileName)))
	for range 2 {
		s := open(t, dir, 1)
		require.Equal(t, treetest.Deep.LastContent(), treetest.ContentOf(loaded(t, s)))
		require.NoError(t, s.Close())
	}
	names, err := vfs.OS{}.List(dir)
	require.NoError(t, err)
	require.ElementsMatch(t, []string{lockName, FileName, ScrubName}, names)
	require.FileExists(t, filepath.Join(otherDisk, "tree.log-00000001"))
}

func TestReaderReadsTreeAsItIs(t *testing.T) {
	files, want := treetest.Deep.Last(t), treetest.Deep.LastContent()
	dir := writeOld(t, files)
	r, err := OpenReader(dir)
	require.NoError(t, err)
	defer r.Close()
	require.Equal(t, treetest.Node, r.Self().Name)
	require.Equal(t, *want.Member, r.Member())
	for slot, state := range want.Slots {
		require.Equal(t, state.Collected, r.collected[slot])
	}
	got, err := r.Record("long")
	require.NoError(t, err)
	require.Equal(t, want.Votes["long"], got.Held)
	names, err := vfs.OS{}.List(dir)
	require.NoError(t, err)
	require.ElementsMatch(t, slices.Collect(maps.Keys(files)), names)
}
