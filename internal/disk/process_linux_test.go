package disk

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/internal/disk/vfs"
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

// A program may drop its privileges after the start, or run out of file descriptors. The store then
// works with the files that it has open.
func TestStoreWorksWithoutNewFiles(t *testing.T) {
	for name, restrict := range map[string]func(dir string, f func()){
		"privileges": func(dir string, f func()) {
			require.NoError(t, os.Chmod(dir, 0))
			defer os.Chmod(dir, 0o700)
			asNobody(t, f)
		},
		"descriptors": func(_ string, f func()) {
			var limit unix.Rlimit
			require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
			require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}))
			defer unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)
			f()
		},
	} {
		dir, all := memoryDir(t), votes(10, 4000)
		var log strings.Builder
		s := usedStore(t, dir)
		s.SetLogger(slog.New(slog.NewTextHandler(&log, nil)))
		overwrite := func() {
			for range 10 {
				require.NoError(t, s.Append(all), name)
			}
			reclaimAll(t, s)
			require.NoError(t, s.Probe(), name)
			require.NoError(t, s.CheckPaths(), name)
			requireValues(t, s, all...)
		}
		restrict(dir, overwrite)
		require.Equal(t, 1, strings.Count(log.String(), "cannot create a segment"), name)
		grown := s.Space().Files
		overwrite()
		require.Less(t, s.Space().Files, grown/2, name)
		require.NoError(t, s.Close())
		requireUsed(t, open(t, dir, 2))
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
