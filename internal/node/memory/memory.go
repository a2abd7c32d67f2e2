// Package memory measures the heap of the process, and finds out how large it can become.
package memory

import (
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// Parts of the memory, in percent. The rest is for garbage, the runtime, code and socket buffers.
const (
	// defaultLivePercent is for the live heap.
	defaultLivePercent = 75
	// maxLivePercent is for the live heap of a program that has configured the collector for it.
	maxLivePercent = 90
	// softLimitPercent is for the soft limit that LimitGarbage sets.
	softLimitPercent = 85
	// maxHeapPercent is for the heap with its garbage.
	maxHeapPercent = 95
)

// minHeadroom is the least memory beside the live heap, in bytes. The buffers of the disk and
// the runtime need about as much in a small process as in a large one.
const minHeadroom = 48 << 20

// fullEighths is the part of its share at which the data makes a member full: see package capacity.
const fullEighths = 7

// Heap is the state of the garbage collector.
type Heap struct {
	// Live is the size in bytes of the stacks, and of the objects that the last collection kept.
	Live int64
	// Collections is the number of completed collections.
	Collections uint64
	// SoftLimit and GCPercent are the settings GOMEMLIMIT and GOGC. GCPercent is negative for off.
	SoftLimit, GCPercent int64
	// IsAutomatic reports that LimitGarbage has set SoftLimit.
	IsAutomatic bool
}

// ReadHeap returns the current state, without stopping the program.
func ReadHeap() Heap {
	automatic.Lock()
	defer automatic.Unlock()
	return readHeap()
}

func readHeap() Heap {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/gomemlimit:bytes"}, {Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	softLimit := int64(s[3].Value.Uint64())
	return Heap{Live: int64(s[0].Value.Uint64() + s[1].Value.Uint64()), Collections: s[2].Value.Uint64(),
		SoftLimit: softLimit, GCPercent: int64(s[4].Value.Uint64()), IsAutomatic: softLimit == automatic.limit}
}

// MaxLive returns how large Live can become in a process with total bytes of memory, of which the
// program itself keeps rest.
//
// Without a soft limit, the heap grows by GCPercent between two collections. A soft limit prevents
// that, but does not bound Live, because the runtime exceeds the limit if it has to. A program that
// has set its own may fill it, and the data may use the default part of what that program leaves,
// unless a full member would then exceed that limit. Requests in flight need the memory above it.
func (h Heap) MaxLive(total, rest int64) (live int64) {
	if h.GCPercent >= 0 {
		live = total / (100 + h.GCPercent) * maxHeapPercent
	}
	isLimited := h.SoftLimit <= total
	if isLimited || h.GCPercent < 0 {
		live = max(live, total/100*defaultLivePercent)
	}
	if isLimited && !h.IsAutomatic {
		data := min((total-rest)/100*defaultLivePercent, (h.SoftLimit-rest)/fullEighths*8)
		live = max(live, h.SoftLimit, rest+data)
	}
	return min(live, total/100*maxLivePercent, total-minHeadroom)
}

// automatic has the soft limit that LimitGarbage has set last, for any store of the process.
var automatic = struct {
	sync.Mutex
	limit int64
}{limit: -1}

// LimitGarbage sets the runtime's soft limit below total bytes, unless the program or its
// environment has a setting. That has no effect until garbage would exhaust the memory.
func LimitGarbage(total int64) {
	automatic.Lock()
	defer automatic.Unlock()
	if h := readHeap(); h.IsAutomatic || h.SoftLimit == math.MaxInt64 && os.Getenv("GOMEMLIMIT") == "" {
		automatic.limit = total / 100 * softLimitPercent
		debug.SetMemoryLimit(automatic.limit)
	}
}

// Total returns the memory of the process in bytes: the lowest of the physical memory and the
// limits of its control groups. It is 0 on systems other than Linux, which swap instead of killing
// a process.
func Total() int64 { return totalOf(os.DirFS("/")) }
