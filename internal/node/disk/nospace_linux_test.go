package disk

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// volumeDir names the small file system of a test. Set it to test another kind than tmpfs.
const volumeDir = "PAXOSKV_TEST_VOLUME"

// onSmallVolume runs a test in a process that has a file system of 40 MiB in its own mount
// namespace.
func onSmallVolume(t *testing.T, test func(dir string)) {
	parts.Long(t)
	if volume := os.Getenv(volumeDir); volume != "" {
		dir, err := os.MkdirTemp(volume, "")
		require.NoError(t, err)
		t.Cleanup(func() { os.RemoveAll(dir) })
		test(dir)
		return
	}
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command("sh", "-c", `mount -t tmpfs -o size=40m none "$`+volumeDir+`" && exec "$0" "$1"`, self, "-test.run=^"+t.Name()+"$")
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), volumeDir+"="+t.TempDir()), &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	if os.IsPermission(err) {
		parts.Need(t, parts.Network)
	}
	require.NoError(t, err, string(out))
}

// fillVolume takes all available space, as another program would. It returns the path of its file.
func fillVolume(t *testing.T, dir string) string {
	path := filepath.Join(dir, "other")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	defer func() { f.Close() }() // f is nil if even its creation lacks space
	for block := make([]byte, 4096); err == nil; {
		_, err = f.Write(block)
	}
	require.ErrorIs(t, err, syscall.ENOSPC)
	return path
}

func TestStoreWorksOnVolumeThatAnotherProgramKeepsFull(t *testing.T) {
	onSmallVolume(t, func(dir string) {
		s, all := open(t, dir, 1), shuffled(votes(5000, 4000))
		appendInBatches(t, s, all)
		require.Positive(t, s.Space().Room)
		fillVolume(t, dir)
		require.Less(t, s.Space().Room, int64(2<<20), "only the rest of the tail")

		for round := range uint64(3) {
			require.NoError(t, s.Close())
			fillVolume(t, dir)
			s = open(t, dir, 1)
			for i := range uint64(300) { // three times the reserve
				require.NoError(t, s.Append([]paxos.Write{record("overwritten", 1+round*300+i, 60_000)}))
				fillVolume(t, dir)
			}
		}
		require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteDemoteVotes}}))
		appendInBatches(t, s, drops(all, 2))
		require.Greater(t, s.Space().Room, int64(5<<20))
		require.True(t, s.NeedsReclaim())
		reclaimAll(t, s)
		_, available := s.fs.Space(dir)
		require.Greater(t, available, int64(3<<20))

		fillVolume(t, dir)
		appendInBatches(t, s, drops(all[1000:], 1))
		require.NoError(t, s.Close())
		fillVolume(t, dir)
		require.Len(t, loaded(t, open(t, dir, 1)), 501)
	})
}

func TestStoreStartsAndDeletesAfterExhaustingReserve(t *testing.T) {
	onSmallVolume(t, func(dir string) {
		s, all, stored, lastWithRoom := open(t, dir, 1), shuffled(votes(12_000, 4000)), 0, 0
		for s.Append(all[stored:stored+20]) == nil {
			stored += 20
			if s.Space().Room > 0 {
				lastWithRoom = stored
			}
		}
		require.ErrorIs(t, s.Append(nil), ErrNoSpace)
		require.Zero(t, s.Space().Room)
		require.Greater(t, lastWithRoom, 8000)
		require.Greater(t, stored, lastWithRoom+250, "the reserve takes the writes in flight")
		require.NoError(t, s.Close())
		fillVolume(t, dir)

		s = open(t, dir, 1)
		require.Len(t, loaded(t, s), stored)
		appendInBatches(t, s, drops(all[:stored], 2))
		require.Positive(t, s.Space().Room)
		appendInBatches(t, s, all[stored:stored+1000])
	})
}

// The space between short values takes long ones, for as long as the store reports room.
func TestRoomOfDeletedValuesTakesLongOnes(t *testing.T) {
	onSmallVolume(t, func(dir string) {
		s, all := open(t, dir, 1), votes(6000, 4000)
		appendInBatches(t, s, all)
		fillVolume(t, dir)
		appendInBatches(t, s, drops(all, 2))
		count := 0
		for ; s.Space().Room > 1<<20; count++ {
			require.NoError(t, s.Append([]paxos.Write{record(fmt.Sprint("long", count), 1, 1<<20)}))
		}
		require.GreaterOrEqual(t, count, 11)
		appendInBatches(t, s, drops(all, 1))
		require.Greater(t, s.Space().Room, int64(11<<20))
	})
}

func TestWriteWaitsForSpace(t *testing.T) {
	onSmallVolume(t, func(dir string) {
		s, all, waits := open(t, dir, 1), votes(3000, 4000), 0
		other := fillVolume(t, dir)
		s.SetSpaceWaiter(func(cause error, attempt func() error) error {
			waits++
			require.ErrorIs(t, cause, ErrNoSpace)
			require.ErrorIs(t, attempt(), ErrNoSpace)
			requireValues(t, s, all[0])
			require.NoError(t, os.Truncate(other, 0))
			return attempt()
		})
		appendInBatches(t, s, all)
		require.Equal(t, stateAfter(all), state(replica(t, s)))
		require.Equal(t, 1, waits)
		require.Positive(t, s.Space().Room)
	})
}

func TestStartOnFullVolumeStatesItsNeed(t *testing.T) {
	onSmallVolume(t, func(dir string) {
		other := fillVolume(t, dir)
		_, err := Open(dir, nodeA, 1)
		require.ErrorIs(t, err, ErrNoSpace)
		require.Regexp(t, `free \d MiB`, err.Error())

		require.NoError(t, os.Truncate(other, 0))
		s, all := open(t, dir, 1), votes(2000, 4000)
		appendInBatches(t, s, all)
		require.NoError(t, s.Close())

		// An operator has taken the reserve for another program.
		spares, err := filepath.Glob(filepath.Join(dir, "*.spare-*"))
		require.NoError(t, err)
		for _, path := range spares {
			require.NoError(t, os.Remove(path))
		}
		fillVolume(t, dir)
		s = open(t, dir, 1)
		require.Len(t, loaded(t, s), len(all))
		require.Zero(t, s.Space().Room)
	})
}

// On Linux, the reserve of release 0.6 is beyond the end of the tree's file.
func TestConversionKeepsReserveBeyondEndOfFile(t *testing.T) {
	const reserve = 16 << 20
	dir := writeOld(t, treetest.Deep.Last(t))
	f, err := os.OpenFile(filepath.Join(dir, FileName), os.O_RDWR, 0)
	require.NoError(t, err)
	defer f.Close()
	require.NoError(t, unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, reserve))
	o := defaultOptions(dir)
	o.segmentBytes = 16 << 10
	s, err := openWith(dir, treetest.Node, 1, o)
	require.NoError(t, err)
	defer s.Close()

	c := s.conversion.Load()
	require.NoError(t, c.begin())
	require.NoError(t, c.copyAll())
	var stat unix.Stat_t
	require.NoError(t, unix.Fstat(int(f.Fd()), &stat))
	require.InDelta(t, reserve, stat.Blocks*512+s.log.Space().Files, 1<<20, "the file returns what the log takes")
	require.Equal(t, treetest.Deep.LastContent(), treetest.ContentOf(loaded(t, s)))
}

// The data must stay on the volume that the operator has chosen for it.
func TestTreeThatIsMountedAloneKeepsItsData(t *testing.T) {
	onSmallVolume(t, func(volume string) {
		dir, target := t.TempDir(), filepath.Join(volume, "tree")
		for name, content := range treetest.Deep.Last(t) {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
		}
		path := filepath.Join(dir, FileName)
		require.NoError(t, os.WriteFile(target, contentsOf(t, dir)[FileName], 0o600))
		require.NoError(t, unix.Mount(target, path, "", unix.MS_BIND, ""))
		defer unix.Unmount(path, unix.MNT_DETACH)
		for range 2 {
			s, err := Open(dir, treetest.Node, 1)
			require.NoError(t, err)
			require.Equal(t, treetest.Deep.LastContent(), treetest.ContentOf(loaded(t, s)))
			size, _ := vfs.OS{}.Space(volume)
			require.Equal(t, size, s.Space().Volume)
			require.NoError(t, s.Close())
			require.Empty(t, segmentsIn(t, vfs.OS{}, dir))
		}
	})
}
