package memory

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTotalIsTheLowestLimit(t *testing.T) {
	const groups, mount = "proc/self/cgroup", "sys/fs/cgroup/"
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"no limit":               {map[string]string{groups: "0::/\n", mount + "memory.max": "max\n"}, 8192},
		"container":              {map[string]string{groups: "0::/\n", mount + "memory.max": "500\n"}, 500},
		"limit of an ancestor":   {map[string]string{groups: "0::/a/b\n", mount + "a/b/memory.max": "700\n", mount + "a/memory.max": "600\n"}, 600},
		"version 1, host's path": {map[string]string{groups: "5:cpu:/x\n4:memory:/docker/1\n", mount + "memory/memory.limit_in_bytes": "400\n"}, 400},
		"version 1, no limit":    {map[string]string{groups: "4:memory:/\n", mount + "memory/memory.limit_in_bytes": "9223372036854771712\n"}, 8192},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:       8 kB\nMemFree:  1 kB\n")}}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		require.Equal(t, c.want, totalOf(root), name)
	}
	require.Zero(t, totalOf(fstest.MapFS{}))
}

func TestMaxLiveLeavesRoomForGarbage(t *testing.T) {
	const none = math.MaxInt64
	for name, c := range map[string]struct {
		heap       Heap
		rest, want int64
	}{
		"no soft limit":             {Heap{SoftLimit: none, GCPercent: 100}, 0, 475e6},
		"frequent collections":      {Heap{SoftLimit: none, GCPercent: 25}, 0, 760e6},
		"no collections":            {Heap{SoftLimit: none, GCPercent: -1}, 0, 750e6},
		"automatic limit":           {Heap{SoftLimit: 850e6, GCPercent: 100, IsAutomatic: true}, 400e6, 750e6},
		"own limit":                 {Heap{SoftLimit: 850e6, GCPercent: 100}, 0, 850e6},
		"own limit without a gap":   {Heap{SoftLimit: 1000e6, GCPercent: 100}, 0, 900e6},
		"own limit that is too low": {Heap{SoftLimit: 10, GCPercent: 100}, 0, 750e6},
		"own limit, and a cache":    {Heap{SoftLimit: 750e6, GCPercent: 100}, 400e6, 800e6},
		"own limit below the cache": {Heap{SoftLimit: 500e6, GCPercent: 100}, 600e6, 750e6},
		"own limit above the total": {Heap{SoftLimit: 2000e6, GCPercent: 100}, 0, 475e6},
	} {
		require.Equal(t, c.want, c.heap.MaxLive(1000e6, c.rest), name)
	}
	require.EqualValues(t, 16<<20, Heap{}.MaxLive(64<<20, 0))
}

// The memory above the program's own limit is for requests in flight and for their garbage.
func TestDataDoesNotTakeTheHeapBeyondOwnLimit(t *testing.T) {
	for rest := int64(0); rest <= 650e6; rest += 50e6 {
		s := Share{total: 1000e6}
		share := s.update(Heap{Live: rest, Collections: 1, SoftLimit: 750e6, GCPercent: 100}, 0)
		require.LessOrEqual(t, rest+share/8*7, int64(750e6), "the heap of a full member")
	}
}

func TestShareExcludesTheRestOfTheHeap(t *testing.T) {
	s := Share{total: 1600e6}
	withLive := func(live int64, collections uint64) Heap {
		return Heap{Live: live, Collections: collections, SoftLimit: 1360e6, GCPercent: 100, IsAutomatic: true}
	}
	require.EqualValues(t, 1000e6, s.update(withLive(500e6, 1), 300e6))
	require.EqualValues(t, 1000e6, s.update(withLive(500e6, 1), 0), "Live is outdated until the next collection")
	require.EqualValues(t, 100e6, s.update(withLive(1500e6, 2), 10e6), "a small store keeps working")
}

func TestLimitGarbageKeepsExistingSettings(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	t.Setenv("GOMEMLIMIT", "off")
	LimitGarbage(100e9)
	require.Equal(t, int64(math.MaxInt64), ReadHeap().SoftLimit)
	t.Setenv("GOMEMLIMIT", "")
	LimitGarbage(100e9)
	require.Equal(t, int64(85e9), ReadHeap().SoftLimit)
	debug.SetMemoryLimit(70e9)
	LimitGarbage(50e9)
	require.Equal(t, int64(70e9), ReadHeap().SoftLimit)
}

func TestSoftLimitFollowsTheMemory(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	t.Setenv("GOMEMLIMIT", "")
	limitWith := func(total int64) int64 {
		s := Share{total: total, readAt: time.Now().Add(time.Hour)}
		s.Expect(10e9)
		return ReadHeap().SoftLimit
	}
	require.Equal(t, int64(math.MaxInt64), limitWith(1000e9), "the data is small")
	require.Equal(t, int64(85e9), limitWith(100e9))
	require.Equal(t, int64(850e9), limitWith(1000e9))
	require.Equal(t, int64(17e9), limitWith(20e9))
}

func TestRefreshFindsFreedMemory(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	data := make([]byte, 32<<20)
	runtime.GC()
	runtime.KeepAlive(data)
	before := ReadHeap()
	require.Negative(t, before.GCPercent)
	new(Share).Refresh()
	require.Less(t, ReadHeap().Live, before.Live-30<<20)
}

func TestReserveEndsAtTheSoftLimit(t *testing.T) {
	const total = 1000 << 20
	for heap, want := range map[Heap]int64{
		{SoftLimit: total / 100 * 85, GCPercent: 100, IsAutomatic: true}: total / 100 * 10,
		{SoftLimit: total / 100 * 90, GCPercent: 100}:                    0,
		{SoftLimit: math.MaxInt64, GCPercent: 100}:                       0,
	} {
		s := Share{total: total}
		s.update(heap, 0)
		require.Equal(t, want, s.Reserve())
	}
}
