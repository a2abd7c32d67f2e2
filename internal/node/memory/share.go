package memory

import (
	"runtime"
	"time"
)

const (
	// minShareDivisor is the ratio of the memory to the part that the data may always use. A small
	// store cannot save a program that fills the memory itself, so it should keep working.
	minShareDivisor = 16
	// totalInterval is how long a result of Total is used. A container can be resized.
	totalInterval = 30 * time.Second
	// minCollectInterval is the shortest time between two collections that Refresh starts.
	minCollectInterval = 10 * time.Second
	// collectPauseFactor is the ratio of that time to the duration of a slow collection.
	collectPauseFactor = 20
)

// Share estimates how much memory the rest of the process leaves for the data of a store. The zero
// value is ready for use by one goroutine at a time.
type Share struct {
	total  int64
	readAt time.Time
	// rest is the live heap without the data, as of the collection with this number.
	rest        int64
	collections uint64
	// reserve is the result of Reserve.
	reserve int64
	// collectedAt is when that collection was noticed, and collectTime how long Refresh last took.
	collectedAt time.Time
	collectTime time.Duration
}

// Expect calls LimitGarbage if data of the given size is a considerable part of the memory. Once
// that has set a limit, the limit follows the memory, whatever the size of the data.
func (s *Share) Expect(dataBytes int64) {
	if time.Since(s.readAt) >= totalInterval {
		s.total, s.readAt = Total(), time.Now()
	}
	if s.total > 0 && (dataBytes > s.total/minShareDivisor/2 || ReadHeap().IsAutomatic) {
		LimitGarbage(s.total)
	}
}

// Measure returns the most bytes that the data can use, or 0 if that is unknown. dataBytes is its
// current size.
func (s *Share) Measure(dataBytes int64) int64 {
	s.Expect(dataBytes)
	return s.update(ReadHeap(), dataBytes)
}

func (s *Share) update(heap Heap, dataBytes int64) int64 {
	if s.total == 0 {
		return 0
	}
	if heap.Collections != s.collections {
		s.rest, s.collections, s.collectedAt = max(heap.Live-dataBytes, 0), heap.Collections, time.Now()
	}
	maxLive := heap.MaxLive(s.total, s.rest)
	s.reserve = 0
	if heap.SoftLimit <= s.total { // otherwise the garbage needs all the rest
		s.reserve = max(min(s.total/100*softLimitPercent, heap.SoftLimit)-maxLive, 0)
	}
	return max(maxLive-s.rest, s.total/minShareDivisor)
}

// Reserve returns by how many bytes the data can exceed the last result of Measure, before the live
// heap reaches the soft limit, or its default if that is lower.
func (s *Share) Reserve() int64 { return s.reserve }

// Refresh runs a collection unless there was one recently. A process that refuses writes may
// allocate too little to start one, and would not notice that it has room again.
func (s *Share) Refresh() {
	if time.Since(s.collectedAt) < max(minCollectInterval, collectPauseFactor*s.collectTime) {
		return
	}
	began := time.Now()
	runtime.GC()
	s.collectTime = time.Since(began)
}
