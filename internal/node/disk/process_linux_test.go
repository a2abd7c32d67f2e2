package disk

import (
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// helperDir turns the test binary into a process that uses the store in a directory.
const helperDir = "PAXOSKV_TEST_STORAGE"

// TestHelper is that process: it appends ten batches, and reports each.
func TestHelper(t *testing.T) {
	dir := os.Getenv(helperDir)
	if dir == "" {
		return
	}
	s := open(t, dir, 1)
	fmt.Fprintln(os.Stdout, "opened")
	for i := range uint64(10) {
		require.NoError(t, s.Append([]paxos.Write{record("k", 1+i, 10)}))
		fmt.Fprintf(os.Stdout, "appended %d\n", i)
	}
}

// Every Append asks the kernel to sync once.
func TestAppendSyncs(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		parts.Need(t, parts.Strace)
	}
	dir := t.TempDir()
	calls := filepath.Join(dir, "calls")
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command("strace", "-f", "-o", calls, "-e", "trace=fdatasync,fsync,write", self, "-test.run=^TestHelper$")
	cmd.Env = append(os.Environ(), helperDir+"="+dir)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	text, err := os.ReadFile(calls)
	require.NoError(t, err)
	syncs, appended := 0, 0
	for line := range strings.Lines(string(text)) {
		switch {
		case strings.Contains(line, "sync(") && strings.Contains(line, "= 0"), strings.Contains(line, "sync resumed"):
			syncs++
		case strings.Contains(line, "write(1, \"opened"):
			syncs = 0
		case strings.Contains(line, "write(1, \"appended"):
			require.Equal(t, 1, syncs, "of batch %d", appended)
			syncs = 0
			appended++
		}
	}
	require.Equal(t, 10, appended, string(text))
}

const nobody = 65534

// asNobody runs f with the file permissions of an ordinary user. Root may write everywhere.
func asNobody(t *testing.T, f func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if os.Getuid() == 0 {
		_, err := unix.SetfsuidRetUid(nobody)
		require.NoError(t, err)
		defer unix.SetfsuidRetUid(0)
	}
	f()
}

// An operator may give a group access for backups, or start a node once as root.
func TestNewFilesGetAccessOfAnchor(t *testing.T) {
	dir := memoryDir(t)
	require.NoError(t, open(t, dir, 1).Close())
	owner := os.Getuid()
	if owner == 0 {
		owner = nobody
	}
	for name := range contentsOf(t, dir) {
		require.NoError(t, os.Chmod(filepath.Join(dir, name), 0o640))
		require.NoError(t, os.Chown(filepath.Join(dir, name), owner, -1))
	}
	s, err := Open(dir, nodeA, 2)
	require.NoError(t, err)
	defer s.Close()
	appendInBatches(t, s, votes(1000, 4000))
	require.Greater(t, len(segmentsIn(t, vfs.OS{}, dir)), 1)
	for name := range contentsOf(t, dir) {
		var stat unix.Stat_t
		require.NoError(t, unix.Stat(filepath.Join(dir, name), &stat))
		require.EqualValues(t, 0o640, stat.Mode&0o777, name)
		require.EqualValues(t, owner, stat.Uid, name)
	}
}

// overwriteOften writes some records ten times, and lets the cleaner come to rest.
func overwriteOften(t *testing.T, s *disk, all []paxos.Write) {
	for range 10 {
		require.NoError(t, s.Append(all))
	}
	reclaimAll(t, s)
	require.NoError(t, s.Probe())
	require.NoError(t, s.CheckPaths())
	requireValues(t, s, all...)
}

func TestStoreWorksWithoutFreeDescriptors(t *testing.T) {
	dir, all := memoryDir(t), votes(10, 4000)
	var log strings.Builder
	s := usedStore(t, dir)
	s.SetLogger(slog.New(slog.NewTextHandler(&log, nil)))
	func() {
		var limit unix.Rlimit
		require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
		require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}))
		defer unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)
		overwriteOften(t, s, all)
	}()
	require.Equal(t, 1, strings.Count(log.String(), "cannot create a segment"))
	grown := s.Space().Files
	overwriteOften(t, s, all)
	require.Less(t, s.Space().Files, grown/2)
	require.NoError(t, s.Close())
	requireUsed(t, open(t, dir, 2))
}

func TestStoreReusesSpaceAfterPrivilegesAreDropped(t *testing.T) {
	for _, mode := range []os.FileMode{0, 0o555} {
		dir, all := memoryDir(t), votes(10, 4000)
		var log strings.Builder
		s := usedStore(t, dir)
		s.SetLogger(slog.New(slog.NewTextHandler(&log, nil)))
		overwriteOften(t, s, all)
		usual := bytesIn(t, dir)

		require.NoError(t, os.Chmod(dir, mode))
		asNobody(t, func() {
			for range 10 {
				overwriteOften(t, s, all)
			}
		})
		require.NoError(t, os.Chmod(dir, 0o700))
		require.Less(t, bytesIn(t, dir), 3*usual)
		require.Equal(t, 1, strings.Count(log.String(), "\n"), log.String())
		require.Contains(t, log.String(), "stores new data in "+FileName)
		require.NoError(t, s.Close())
		require.Equal(t, 2+len(all), requireReaderEqualsLoad(t, dir))

		s = openSmall(t, dir, 2, smallSegment)
		requireUsed(t, s)
		require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteWipe}}))
		for range 3 {
			overwriteOften(t, s, all)
		}
		anchor, err := os.Stat(filepath.Join(dir, FileName))
		require.NoError(t, err)
		require.Less(t, anchor.Size(), usual, "the anchor does not shrink")
	}
}

// bytesIn returns the length of the blocks of the files in a directory.
func bytesIn(t *testing.T, dir string) (total int64) {
	for name := range contentsOf(t, dir) {
		info, err := vfs.OS{}.Stat(filepath.Join(dir, name))
		require.NoError(t, err)
		total += info.Occupied
	}
	return total
}

// Earlier releases need only their existing files.
func TestDirectoryConvertsWithoutPermissions(t *testing.T) {
	for _, mode := range []os.FileMode{0o555, 0o333, 0o111} {
		for _, isLink := range []bool{false, true} {
			dir, restricted := memoryDir(t), memoryDir(t)
			for name, content := range treetest.Deep.Last(t).With(lockName, []byte{}) {
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o666))
				require.NoError(t, os.Chmod(filepath.Join(dir, name), 0o666))
			}
			require.NoError(t, os.Chmod(dir, 0o777))
			if isLink {
				require.NoError(t, os.Rename(filepath.Join(dir, FileName), filepath.Join(restricted, FileName)))
				require.NoError(t, os.Symlink(filepath.Join(restricted, FileName), filepath.Join(dir, FileName)))
			} else {
				restricted = dir
			}
			before := slices.Sorted(maps.Keys(contentsOf(t, restricted)))
			require.NoError(t, os.Chmod(restricted, mode))
			asNobody(t, func() {
				for range 2 {
					s, err := Open(dir, treetest.Node, 1)
					require.NoError(t, err, "%o, %v", mode, isLink)
					require.Equal(t, treetest.Deep.LastContent(), treetest.ContentOf(loaded(t, s)))
					require.NoError(t, s.Close())
				}
			})
			require.NoError(t, os.Chmod(restricted, 0o777))
			require.Subset(t, append(before, ScrubName), slices.Collect(maps.Keys(contentsOf(t, restricted))))
		}
	}
}

// A directory that this user may not write to, and a file that is not.
func TestNotWritable(t *testing.T) {
	dir, err := os.MkdirTemp("", "paxoskv") // only its user may enter the test's own directory
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	require.NoError(t, open(t, dir, 1).Close())
	file, lock := filepath.Join(dir, FileName), filepath.Join(dir, lockName)
	for name, test := range map[string]struct {
		modes map[string]os.FileMode
		says  string
	}{
		"the directory": {map[string]os.FileMode{dir: 0o555, file: 0o444, lock: 0o444}, lockName},
		"the file":      {map[string]os.FileMode{dir: 0o777, file: 0o444, lock: 0o666}, "open " + file},
		"no look":       {map[string]os.FileMode{dir: 0o000, file: 0o666, lock: 0o666}, lockName},
	} {
		t.Run(name, func(t *testing.T) {
			for path, mode := range test.modes {
				require.NoError(t, os.Chmod(path, mode))
			}
			defer os.Chmod(dir, 0o777)
			asNobody(t, func() { _, err = Open(dir, nodeA, 2) })
			require.ErrorIs(t, err, ErrNotWritable)
			require.ErrorContains(t, err, test.says)
		})
	}
}

// A power cut must not remove a new data directory, or any directory that was created for it.
func TestFirstStartSyncsAncestors(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		parts.Need(t, parts.Strace)
	}
	top, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command("strace", "-f", "-y", "-e", "trace=fsync", self, "-test.run=^TestHelper$")
	cmd.Dir, cmd.Env = top, append(os.Environ(), helperDir+"=a/b/data")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	beforeUse, _, _ := strings.Cut(string(out), "opened")
	for _, dir := range []string{"", "/a", "/a/b", "/a/b/data"} {
		require.Contains(t, beforeUse, "<"+top+dir+">")
	}
}
