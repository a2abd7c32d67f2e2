package vfstest_test

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
)

const block = vfstest.BlockSize

// sectors returns a sector for each letter, filled with that letter.
func sectors(letters string) (data []byte) {
	for _, letter := range []byte(letters) {
		data = append(data, bytes.Repeat([]byte{letter}, vfs.SectorSize)...)
	}
	return data
}

// describe returns the names of the files, each with the first letter of its sectors.
func describe(t *testing.T, s *vfstest.FS) string {
	names, err := s.List("/d")
	require.NoError(t, err)
	slices.Sort(names)
	for i, name := range names {
		names[i] += "="
		for sector := range slices.Chunk(s.ReadFile("/d/"+name), vfs.SectorSize) {
			names[i] += string(max(sector[0], '0'))
		}
	}
	return strings.Join(names, " ")
}

// outcomes returns the states that a power cut can leave.
func outcomes(t *testing.T, s *vfstest.FS) []string {
	seen := map[string]bool{}
	for seed := range uint64(500) {
		clone, twin := s.Clone(seed), s.Clone(seed)
		clone.PowerCut()
		twin.PowerCut()
		require.Equal(t, describe(t, clone), describe(t, twin), "equal seeds")
		seen[describe(t, clone)] = true
	}
	return slices.Sorted(maps.Keys(seen))
}

// withFile returns a file system with the durable file /d/f.
func withFile(t *testing.T, o vfstest.Options, letters string) (*vfstest.FS, vfs.File) {
	s := vfstest.New(o)
	require.NoError(t, s.WriteFile("/d/f", sectors(letters)))
	f, err := s.Open("/d/f", os.O_RDWR)
	require.NoError(t, err)
	return s, f
}

func write(f vfs.File, letters string, sector int64) error {
	_, err := f.WriteAt(sectors(letters), sector*vfs.SectorSize)
	return err
}

func TestPowerCutKeepsAnyUnsyncedSectors(t *testing.T) {
	s, f := withFile(t, vfstest.Options{}, "aa")
	require.NoError(t, write(f, "bb", 0))
	require.NoError(t, write(f, "c", 1))
	all := []string{"f=aa", "f=ab", "f=ac", "f=ba", "f=bb", "f=bc"}
	require.Equal(t, all, outcomes(t, s))

	s.Kill()
	require.ErrorIs(t, f.Sync(), os.ErrClosed)
	require.Equal(t, "f=bc", describe(t, s))
	require.Equal(t, all, outcomes(t, s), "a kill syncs nothing")

	f, err := s.Open("/d/f", os.O_RDWR)
	require.NoError(t, err)
	require.NoError(t, f.Sync())
	require.Equal(t, []string{"f=bc"}, outcomes(t, s))
}

func TestPowerCutKeepsAnyUnsyncedLength(t *testing.T) {
	s, f := withFile(t, vfstest.Options{}, "aa")
	require.NoError(t, f.Truncate(vfs.SectorSize))
	require.NoError(t, write(f, "b", 2))
	require.Equal(t, []string{"f=a", "f=a00", "f=a0b", "f=aa"}, outcomes(t, s))
}

func TestPowerCutKeepsEntriesInPossibleOrder(t *testing.T) {
	s, _ := withFile(t, vfstest.Options{}, "a")
	require.NoError(t, s.Rename("/d/f", "/d/g"))
	for _, path := range []string{"/d/f", "/d/h"} {
		_, err := s.Open(path, os.O_RDWR|os.O_CREATE)
		require.NoError(t, err)
	}
	require.Equal(t, []string{"f= g=a", "f= g=a h=", "f=a", "f=a h=", "g=a", "g=a h="}, outcomes(t, s))
	require.NoError(t, s.SyncDir("/d"))
	require.NoError(t, s.Remove("/d/g"))
	require.Equal(t, []string{"f= g=a h=", "f= h="}, outcomes(t, s))
}

func TestFailedSyncLeavesCleanPagesThatAreNotOnDisk(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(50) {
		s, f := withFile(t, vfstest.Options{Seed: seed}, "aa")
		require.NoError(t, write(f, "bb", 0))
		s.FailAt(1, vfstest.OpSync, syscall.EIO)
		require.ErrorIs(t, f.Sync(), syscall.EIO)
		require.NoError(t, f.Sync())
		require.Equal(t, "f=bb", describe(t, s))
		s.Evict()
		evicted := describe(t, s)
		s.PowerCut()
		require.Equal(t, evicted, describe(t, s))
		seen[evicted] = true
	}
	require.Len(t, seen, 4)
}

func TestCrashFailsAllLaterCalls(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(50) {
		s, f := withFile(t, vfstest.Options{Seed: seed}, "aa")
		s.CrashAt(2)
		require.NoError(t, f.Sync())
		require.ErrorIs(t, write(f, "bb", 0), vfstest.ErrCrashed)
		require.ErrorIs(t, s.Remove("/d/f"), vfstest.ErrCrashed)
		require.True(t, s.HasCrashed())
		s.Kill()
		seen[describe(t, s)] = true
	}
	require.Subset(t, slices.Collect(maps.Keys(seen)), []string{"f=aa", "f=ba"})
}

func TestSpace(t *testing.T) {
	for want, o := range map[error]vfstest.Options{syscall.ENOSPC: {Size: 3 * block}, syscall.EDQUOT: {Quota: 3 * block}} {
		t.Run(fmt.Sprint(want), func(t *testing.T) {
			s, f := withFile(t, o, "a")
			n, err := f.WriteAt(make([]byte, 4*block), 0)
			require.ErrorIs(t, err, want)
			require.Equal(t, 3*block, n)
			require.NoError(t, write(f, "b", 0), "an overwrite needs no space")
			require.NoError(t, s.Remove("/d/f"))
			require.EqualValues(t, 3*block, s.Used(), "the file is open")
			require.NoError(t, f.Close())
			_, available := s.Space("/d")
			require.Equal(t, o.Size, available)
		})
	}
}

func TestOtherProgramTakesSpace(t *testing.T) {
	for _, isGreedy := range []bool{false, true} {
		s, f := withFile(t, vfstest.Options{Size: 3 * block}, "a")
		s.TakeFreeSpace(isGreedy)
		require.ErrorIs(t, f.Allocate(block, block), syscall.ENOSPC)
		require.NoError(t, f.Truncate(0))
		require.Equal(t, isGreedy, vfs.LacksSpace(f.Allocate(0, block)))
		s.ReturnSpace()
		require.NoError(t, f.Allocate(0, 3*block))
	}
}

func TestCopyOnWriteNeedsSpaceUntilSync(t *testing.T) {
	s, f := withFile(t, vfstest.Options{Size: 2 * block, CopyOnWrite: true}, "a")
	require.NoError(t, write(f, "b", 0))
	require.EqualValues(t, 2*block, s.Used())
	require.NoError(t, f.Sync())
	require.EqualValues(t, block, s.Used())
	s.TakeFreeSpace(false)
	require.ErrorIs(t, write(f, "c", 0), syscall.ENOSPC)
}

func TestWindowsKeepsOpenFiles(t *testing.T) {
	s, f := withFile(t, vfstest.Options{Windows: true}, "a")
	require.Error(t, s.Rename("/d/f", "/d/g"))
	require.Error(t, s.Remove("/d/f"))
	require.NoError(t, f.Close())
	require.NoError(t, s.Remove("/d/f"))
}

func TestDamageIsDurable(t *testing.T) {
	s, f := withFile(t, vfstest.Options{}, "aaaa")
	require.NoError(t, write(f, "bbb", 0))
	require.NoError(t, f.Sync())
	s.FlipBit("/d/f", 0, 0)
	s.ZeroSector("/d/f", vfs.SectorSize)
	require.True(t, s.RevertSector("/d/f", 2*vfs.SectorSize))
	require.False(t, s.RevertSector("/d/f", 3*vfs.SectorSize))
	require.Equal(t, "f=c0aa", describe(t, s))
	require.Equal(t, []string{"f=c0aa"}, outcomes(t, s))
}
