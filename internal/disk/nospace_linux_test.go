package disk

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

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

func shuffled(ws []paxos.Write) []paxos.Write {
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(ws), func(i, j int) { ws[i], ws[j] = ws[j], ws[i] })
	return ws
}

func appendInBatches(t *testing.T, s Store, ws []paxos.Write) {
	t.Helper()
	for batch := range slices.Chunk(ws, 50) {
		require.NoError(t, s.Append(batch))
	}
}

func TestStoreWorksOnVolumeThatAnotherProgramKeepsFull(t *testing.T) {
	onSmallVolume(t, func(dir string) {
		s, all := open(t, dir, 1).(*disk), votes(5000, 4000)
		appendInBatches(t, s, all)
		require.NoError(t, s.awaitCheckpoint())
		require.Positive(t, s.Space().Room)
		fillVolume(t, dir)
		require.Zero(t, s.Space().Room)

		for round := range uint64(3) {
			require.NoError(t, s.Close())
			fillVolume(t, dir)
			s = open(t, dir, 1).(*disk)
			appendInBatches(t, s, slices.Repeat([]paxos.Write{record("lock", 1+round, 500)}, 3000))
		}
		require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteDemoteVotes}}))
		appendInBatches(t, s, drops(all, 2))
		fillVolume(t, dir)
		require.True(t, s.NeedsReclaim())
		require.NoError(t, s.Reclaim())
		require.Len(t, loaded(t, s), 2501)
		require.Greater(t, s.Space().Room, int64(5<<20))

		appendInBatches(t, s, drops(all[1000:], 1))
		require.NoError(t, s.Close())
		s = open(t, dir, 1).(*disk)
		require.ErrorIs(t, s.Shrinkage().Err, ErrNoSpace)
		require.Len(t, loaded(t, s), 501)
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
		require.True(t, s.Space().ReserveSpent)
		require.Greater(t, lastWithRoom, 5000)
		require.Greater(t, stored, lastWithRoom+250, "the reserve takes the writes in flight")
		require.NoError(t, s.Close())
		fillVolume(t, dir)

		s = open(t, dir, 1)
		require.Len(t, loaded(t, s), stored)
		appendInBatches(t, s, drops(all[:stored], 2))
		require.NoError(t, s.(*disk).flush())
		require.False(t, s.Space().ReserveSpent)
		appendInBatches(t, s, all[stored:stored+1000])
	})
}

// Long values cannot use the free pages between short ones.
func TestRoomEndsBeforeReserveInFragmentedFile(t *testing.T) {
	onSmallVolume(t, func(dir string) {
		s, all := open(t, dir, 1).(*disk), votes(6000, 4000)
		appendInBatches(t, s, all)
		require.Zero(t, s.Space().MaxWrite)
		for run := range slices.Chunk(all, 16) {
			require.NoError(t, s.Append(drops(run[:8], 1)))
		}
		require.NoError(t, s.flush())
		fillVolume(t, dir)
		require.Greater(t, s.Space().Room, int64(5<<20))
		require.InDelta(t, 300_000, s.Space().MaxWrite, 100_000, "a sixteenth of the reserve")
		long := votes(200, 200_000)
		for i := 0; s.Space().Room > 0; i++ {
			long[i].Record.Key = "long" + long[i].Record.Key
			require.NoError(t, s.Append(long[i:i+1]))
		}
		appendInBatches(t, s, drops(all, 1))
		require.NoError(t, s.flush())
		require.Greater(t, s.Space().Room, int64(15<<20))
	})
}

func TestWriteWaitsForSpace(t *testing.T) {
	onSmallVolume(t, func(dir string) {
		s, all, waits := open(t, dir, 1).(*disk), votes(3000, 4000), 0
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
		require.Equal(t, all, loaded(t, s))
		require.Equal(t, 1, waits)
		require.False(t, s.Space().ReserveSpent)
	})
}

// Windows refuses to shorten the mapped tree. Here a read-only descriptor has that effect.
func TestWriteWaitsIfReserveCannotBeReleased(t *testing.T) {
	t.Parallel()
	s, all := open(t, t.TempDir(), 1).(*disk), votes(20, 100)
	require.NoError(t, s.Append(all[:10]))
	require.NoError(t, s.flush())
	readOnly, err := os.Open(s.absolutePath)
	require.NoError(t, err)
	defer readOnly.Close()

	before, waits := s.currentUsage(), 0
	s.SetSpaceWaiter(func(cause error, attempt func() error) error {
		waits++
		require.ErrorIs(t, cause, ErrNoSpace)
		return attempt()
	})
	writable := s.tree
	s.tree = readOnly
	err = s.retryAfter(syscall.ENOSPC, func() error { return nil })
	s.tree = writable
	require.NoError(t, err)
	require.Equal(t, 1, waits)
	require.Equal(t, before, s.currentUsage())
	require.NoError(t, s.Append(all[10:]))
	require.Equal(t, all, loaded(t, s))
}

// Release 0.5 keeps no reserve.
func TestStartWithoutReserveUsesFreePagesOrStatesItsNeed(t *testing.T) {
	onSmallVolume(t, func(dir string) {
		all := votes(2000, 4000)
		stopOnFullVolume := func(s Store) string {
			require.NoError(t, s.(*disk).awaitCheckpoint())
			require.NoError(t, s.(*disk).releaseReserve())
			require.NoError(t, s.Close())
			return fillVolume(t, dir)
		}
		s := open(t, dir, 1)
		appendInBatches(t, s, all)
		other := stopOnFullVolume(s)
		_, err := Open(dir, nodeA, 1)
		require.ErrorIs(t, err, ErrNoSpace)
		require.Regexp(t, `free \d MiB`, err.Error())

		require.NoError(t, os.Truncate(other, 0))
		s = open(t, dir, 1)
		require.Equal(t, all, loaded(t, s))
		require.NoError(t, s.Append(all[:20]))
		require.NoError(t, s.(*disk).flush())
		appendInBatches(t, s, drops(all, 2))
		stopOnFullVolume(s)
		require.Len(t, loaded(t, open(t, dir, 1)), 1000)
	})
}
