// Package memory measures the heap of the process, and finds out how large it can become.
package memory

import (
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
)

// Parts of the memory, in percent. The rest is for garbage, the runtime, code and socket buffers.
const (
	// maxLivePercent is for the live heap.
	maxLivePercent = 75
	// softLimitPercent is for the soft limit that LimitGarbage sets.
	softLimitPercent = 85
	// maxHeapPercent is for the heap with its garbage.
	maxHeapPercent = 95
)

// minHeadroom is the least memory beside the live heap, in bytes. The changes of a checkpoint and
// the runtime need about as much in a small process as in a large one.
const minHeadroom = 48 << 20

// Heap is the state of the garbage collector.
type Heap struct {
	// Live is the size in bytes of the stacks, and of the objects that the last collection kept.
	Live int64
	// Collections is the number of completed collections.
	Collections uint64
	// SoftLimit and GCPercent are the settings GOMEMLIMIT and GOGC. GCPercent is negative for off.
	SoftLimit, GCPercent int64
}

// ReadHeap returns the current state, without stopping the program.
func ReadHeap() Heap {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/gomemlimit:bytes"}, {Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	return Heap{Live: int64(s[0].Value.Uint64() + s[1].Value.Uint64()), Collections: s[2].Value.Uint64(),
		SoftLimit: int64(s[3].Value.Uint64()), GCPercent: int64(s[4].Value.Uint64())}
}

// MaxLive returns how large Live can become in a process with total bytes of memory. A soft limit
// does not bound it, because the runtime exceeds that limit if it has to. But without one, the heap
// grows by GCPercent between two collections.
func (h Heap) MaxLive(total int64) int64 {
	live := min(total/100*maxLivePercent, total-minHeadroom)
	if h.SoftLimit <= total || h.GCPercent < 0 {
		return live
	}
	return min(live, total/(100+h.GCPercent)*maxHeapPercent)
}

// LimitGarbage sets the runtime's soft limit below total bytes, unless the program or its
// environment has a setting. That has no effect until garbage would exhaust the memory.
func LimitGarbage(total int64) {
	if os.Getenv("GOMEMLIMIT") == "" && ReadHeap().SoftLimit == math.MaxInt64 {
		debug.SetMemoryLimit(total / 100 * softLimitPercent)
	}
}

// Total returns the memory of the process in bytes: the lowest of the physical memory and the
// limits of its control groups. It is 0 on systems other than Linux, which swap instead of killing
// a process.
func Total() int64 { return totalOf(os.DirFS("/")) }
