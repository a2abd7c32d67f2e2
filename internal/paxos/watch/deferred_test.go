package watch

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const longValueBytes = 16 << 10

// long returns an entry with a new long value that names its rev.
func long(n, prev uint64) *paxos.Entry {
	return live(n, prev).WithValue(paxos.Value(strings.Repeat(fmt.Sprintf("%8d", n), longValueBytes/8)))
}

func stub(n, prev uint64) *paxos.Entry {
	return &paxos.Entry{Rev: rev(n), Prev: rev(prev), StubBytes: longValueBytes}
}

func liveHeapBytes() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// valueRead returns the read with which the feed requests the value of a key.
func (b *bench) valueRead(key paxos.Key) paxos.Read {
	b.t.Helper()
	b.f.startRefreshes(&b.out)
	read := b.get(key)
	require.False(b.t, read.WithoutValue)
	return read
}

// listStub returns a subscriber to all keys whose listing has found a stub of b/k with the rev 5.
func (b *bench) listStub() *Subscriber {
	s := b.f.Subscribe("", 10)
	b.poll(paxos.HeldRev{Key: "b/k", Rev: rev(5)})
	read := b.get("b/k")
	require.True(b.t, read.WithoutValue)
	b.found(read, stub(5, 0))
	return s
}

func TestSnapshotOfLongValuesTakesBoundedMemory(t *testing.T) {
	const keys, maxHeapBytes = 4096, 2*maxRecentBytes + maxWindowBytes + 3<<20 // of 64 MiB
	b, before := newBench(t), liveHeapBytes()
	revs := make(map[paxos.Key]uint64)
	var held []paxos.HeldRev
	for n := uint64(1); n <= keys; n++ {
		key := paxos.Key(fmt.Sprint("b/", n))
		revs[key], held = n, append(held, paxos.HeldRev{Key: key, Rev: rev(n)})
	}
	// Like an older node, the member returns the values for the listing too.
	reply := func() (reads int) {
		for b.f.startRefreshes(&b.out); len(b.out.Reads) > 0; {
			for _, read := range b.gets() {
				b.found(read, long(revs[read.Key], 0))
				reads++
			}
		}
		return reads
	}
	s := b.f.Subscribe("", 10)
	b.poll(held...)
	require.Equal(t, keys, reply())
	require.Less(t, liveHeapBytes()-before, maxHeapBytes, "after the listing")

	received := make(map[paxos.Key]bool)
	for takes, isCurrent := 0, false; !isCurrent; takes++ {
		require.Less(t, takes, keys)
		for _, e := range b.f.Take(s, 8) {
			isCurrent = e.Kind == Current
			if !isCurrent {
				require.Equal(t, EventOf(e.Key, long(revs[e.Key], 0)), e)
				require.False(t, received[e.Key])
				received[e.Key] = true
			}
		}
		reply()
		require.LessOrEqual(t, len(s.queue)*longValueBytes, maxWindowBytes+longValueBytes)
	}
	require.Len(t, received, keys)
	require.Less(t, liveHeapBytes()-before, maxHeapBytes, "after the snapshot")
	runtime.KeepAlive(b)
}

func TestSnapshotReportsWhatTheReadOfAValueFinds(t *testing.T) {
	for name, c := range map[string]struct {
		found *paxos.Entry
		want  []string
	}{
		"the listed entry": {long(5, 0), []string{"chosen b/k5", "current 0"}},
		"a later entry":    {long(7, 6), []string{"chosen b/k7", "current 0"}},
		"a tombstone":      {stone(6, 5), []string{"current 0"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			s := b.listStub()
			b.takes(s)
			s.notified = false
			b.found(b.valueRead("b/k"), c.found)
			require.True(t, s.notified)
			b.takes(s, c.want...)
			require.Empty(t, b.f.pending)
		})
	}
}

func TestValueIsReadAgainIfItsEntryIsReplacedByAStub(t *testing.T) {
	b := newBench(t)
	s := b.listStub()
	b.takes(s)
	read := b.valueRead("b/k")
	b.learn("b/k", stub(6, 5))
	b.found(read, long(5, 0))
	b.takes(s)
	b.poll()
	b.found(b.valueRead("b/k"), long(6, 5))
	b.takes(s, "chosen b/k6", "current 0")
}

func TestOtherEventsPassADeferredOne(t *testing.T) {
	b := newBench(t)
	s := b.listStub()
	b.takes(s)
	b.learn("b/other", live(9, 0))
	b.f.FallBehind()
	b.takes(s, "chosen b/other9", "behind 0")
}

func TestReplacedDeferredChangeIsReportedAsMissed(t *testing.T) {
	b := newBench(t)
	s := b.watch("b/k")
	b.learn("b/k", stub(5, 0))
	b.learn("b/k", long(6, 5))
	b.takes(s, "missed b/k0", "chosen b/k6")
}

func TestSnapshotUsesValuesInMemory(t *testing.T) {
	t.Run("of the acceptor", func(t *testing.T) {
		b := newBench(t)
		b.stored = map[paxos.Key]*paxos.Entry{"b/k": long(5, 0)}
		b.takes(b.listStub(), "chosen b/k5", "current 0")
	})
	t.Run("but not of a read lock", func(t *testing.T) {
		b := newBench(t)
		b.stored = map[paxos.Key]*paxos.Entry{"b/k": stub(5, 0).WithValue(paxos.Value([]byte{paxos.IntentTag}))}
		b.takes(b.listStub())
	})
	t.Run("of an earlier snapshot", func(t *testing.T) {
		b := newBench(t)
		b.takes(b.listStub())
		b.found(b.valueRead("b/k"), long(5, 0))
		second := b.f.Subscribe("", 10)
		b.poll()
		b.takes(second, "chosen b/k5", "current 0")
	})
}

func TestWatchOfEvictedPermanentKeyNeedsNoPoll(t *testing.T) {
	b := newBench(t)
	b.final["b/k"] = stub(5, 0)
	s := b.f.Subscribe("b/k", 10)
	b.takes(s)
	b.found(b.valueRead("b/k"), long(5, 0))
	b.takes(s, "chosen b/k5", "current 0")
}
