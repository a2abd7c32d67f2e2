package seglog

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

const kiB, miB = 1 << 10, 1 << 20

// A shape is a volume, the length of the values on it, and the number of changes in a batch.
type shape struct {
	volume       int64
	value, batch int
}

var quickShapes = []shape{{2 * miB, 500, 100}, {3 * miB, 64 * kiB, 1}, {8 * miB, 256 * kiB, 1}, {8 * miB, 4 * kiB, 32}}

var longShapes = []shape{
	{2 * miB, 100, 400}, {2 * miB, 4 * kiB, 4}, {2 * miB, 200 * kiB, 1}, {5 * miB, 1000, 200},
	{16 * miB, miB, 1}, {24 * miB, 4 * kiB, 256}, {40 * miB, 700 * kiB, 1}, {40 * miB, 2 * miB, 1},
}

func forShapes(t *testing.T, test func(t *testing.T, s shape)) {
	for _, s := range slices.Concat(quickShapes, longShapes) {
		t.Run(fmt.Sprintf("%d MiB, %d values of %d", s.volume/miB, s.batch, s.value), func(t *testing.T) {
			if !slices.Contains(quickShapes, s) {
				parts.Long(t)
			}
			test(t, s)
		})
	}
}

// puts returns a batch of a shape, with the keys that next returns.
func (b *bench) puts(s shape, next func() int) []Change {
	changes := make([]Change, s.batch)
	for i := range changes {
		changes[i] = put(next(), randomText(b.random, s.value))
	}
	return changes
}

func (s shape) batchBytes() int64 {
	change := put(0, noise[:s.value])
	return int64(s.batch) * change.Size()
}

// putNew commits a batch with the next keys.
func (b *bench) putNew(s shape) error {
	key := len(b.want.records) - 1
	return b.tryCommit(b.puts(s, func() int { key++; return key })...)
}

// fillRoom adds records as long as Space reports room for them, as the owner does.
func (b *bench) fillRoom(s shape) {
	for b.Space().Room >= s.batchBytes() {
		require.NoError(b.t, b.putNew(s), "the reported room is missing")
	}
}

// fillReserve adds records until the log refuses them.
func (b *bench) fillReserve(s shape) {
	for {
		if err := b.putNew(s); err != nil {
			require.ErrorIs(b.t, err, fault.ErrNoSpace)
			b.restart()
			return
		}
	}
}

// overwrite replaces random records among the first keys, until it has written some bytes.
func (b *bench) overwrite(s shape, keys int, bytes int64) {
	for ; bytes > 0; bytes -= s.batchBytes() {
		b.commit(b.puts(s, func() int { return b.random.IntN(keys) })...)
	}
}

// deleteAll deletes all records in random order.
func (b *bench) deleteAll(s shape) {
	for keys := range slices.Chunk(b.random.Perm(len(b.want.records)), s.batch) {
		var changes []Change
		for _, key := range keys {
			changes = append(changes, deletion(key))
		}
		b.commit(changes...)
	}
}

func TestFullVolumeTakesOverwritesAndDeletions(t *testing.T) {
	parts.Repetition(t)
	for name, fill := range map[string]func(*bench, shape){
		"no room":    (*bench).fillRoom,
		"no reserve": (*bench).fillReserve,
		"a greedy program": func(b *bench, s shape) {
			b.fs.Resize(2 * s.volume)
			for b.Space().Used < s.volume/2 {
				require.NoError(b.t, b.putNew(s))
			}
			b.fs.TakeFreeSpace(true)
		},
		"a greedy program and no reserve": func(b *bench, s shape) {
			b.fillRoom(s)
			// For a longer batch of short values, the log must release spare files.
			b.fs.TakeFreeSpace(s.value > maxPieceBytes || s.batchBytes() < b.segmentLimit())
			b.fillReserve(s)
		},
		"a quota": func(b *bench, s shape) {
			b.fs.Resize(2 * s.volume)
			b.fs.SetQuota(s.volume)
			b.fillReserve(s)
		},
	} {
		t.Run(name, func(t *testing.T) {
			forShapes(t, func(t *testing.T, s shape) {
				b := newBench(t, vfstest.Options{Size: s.volume}, Options{})
				fill(b, s)
				b.overwrite(s, len(b.want.records), b.nominalReserve())
				b.reclaim()
				b.restart()
				b.overwrite(s, 1+len(b.want.records)/10, b.nominalReserve()/2)
				b.deleteAll(s)
				b.reclaim()
				require.LessOrEqual(t, b.fs.Used(), 2*b.nominalReserve(), "the space is not returned")
				b.restart()
			})
		})
	}
}

// Cleaning a segment creates some garbage, so it pays only above that amount. In a log of many
// segments, these amounts exceed a few segments.
func TestEvenlySpreadGarbageDoesNotStopCleaner(t *testing.T) {
	const segments, valueBytes = 400, 1280
	for _, segmentBytes := range []int64{32 * kiB, 256 * kiB} {
		t.Run(fmt.Sprint("segments of ", segmentBytes), func(t *testing.T) {
			parts.Long(t)
			b := newBench(t, vfstest.Options{Size: 1 << 30}, Options{SegmentBytes: segmentBytes})
			perSegment := int(segmentBytes-blockSize) / (valueBytes + 32)
			for range segments {
				require.NoError(t, b.putNew(shape{value: valueBytes, batch: perSegment}))
			}
			b.fs.TakeFreeSpace(true)
			for round := range 12 {
				var changes []Change
				for segment := range segments {
					changes = append(changes, put(segment*perSegment+round, noise[:valueBytes]))
				}
				for some := range slices.Chunk(changes, 10) {
					b.commit(some...)
				}
			}
			b.restart()
		})
	}
}

// The garbage that is not worth cleaning is no room. Short segments make it a large share. With
// the usual ones it exceeds the reserve from some tens of gigabytes on.
func TestLogOfManySegmentsHasTheRoomThatItReports(t *testing.T) {
	parts.Repetition(t)
	for _, stateBytes := range []int{0, 1000} {
		for _, s := range []shape{{6 * miB, 300, 8}, {6 * miB, 4 * kiB, 1}, {6 * miB, 40 * kiB, 1}} {
			t.Run(fmt.Sprintf("values of %d, state of %d", s.value, stateBytes), func(t *testing.T) {
				b := newBench(t, vfstest.Options{Size: s.volume}, Options{SegmentBytes: 32 * kiB})
				state := Batch{State: []byte(noise[:stateBytes])}
				b.want.apply(&state)
				require.NoError(t, b.Commit(&state))
				b.fillRoom(s)
				b.restart()
				b.overwrite(s, len(b.want.records), s.volume/8)
				b.fillRoom(s)
				b.deleteAll(s)
				b.restart()
			})
		}
	}
}

// All segments approach the garbage that is worth cleaning at once. Its records need kills, and
// batches leave the segments short, so there are more of them than the live bytes suggest.
func TestFullLogTakesEvenOverwritesOfTinyRecords(t *testing.T) {
	parts.Long(t)
	s := shape{8 * miB, 0, 100}
	b := newBench(t, vfstest.Options{Size: s.volume}, Options{SegmentBytes: 64 * kiB})
	state := Batch{State: []byte(noise[:4000])} // more garbage is then not worth cleaning
	b.want.apply(&state)
	require.NoError(t, b.Commit(&state))
	b.fillRoom(s)
	// A prime stride spreads the overwrites evenly over the segments.
	keys, key := len(b.want.records), 0
	for range keys / 3 / s.batch {
		b.commit(b.puts(s, func() int { key += 2003; return key % keys })...)
	}
	b.restart()
}

func TestFullCopyOnWriteVolumeGetsTheReserve(t *testing.T) {
	s := shape{8 * miB, 4 * kiB, 16}
	b := newBench(t, vfstest.Options{Size: s.volume, CopyOnWrite: true, DelaysFreeing: true}, Options{})
	for b.Space().Used < s.volume/4 {
		require.NoError(t, b.putNew(s))
	}
	b.fs.TakeFreeSpace(false)
	b.overwrite(s, len(b.want.records), s.volume)
	b.restart()
	b.deleteAll(s)

	b.fs.ReturnSpace()
	b.reclaim()
	require.GreaterOrEqual(t, b.usage.spares, b.nominalReserve(), "the reserve is restored")
}

func TestWhatFitsAfterOneHistoryFitsAfterAnother(t *testing.T) {
	forShapes(t, func(t *testing.T, s shape) {
		fresh := newBench(t, vfstest.Options{Size: s.volume}, Options{})
		fresh.fillRoom(s)

		// The other log has had other records, and gets these in another order and in other
		// batches, among overwrites.
		worn := newBench(t, vfstest.Options{Size: s.volume, Seed: 1}, Options{})
		worn.fillReserve(shape{value: 3000, batch: 7})
		worn.deleteAll(shape{batch: 100})
		keys := worn.random.Perm(len(fresh.want.records))
		for done := 0; done < len(keys); {
			next := func() int {
				if worn.random.IntN(3) == 0 || done == len(keys) {
					return keys[worn.random.IntN(max(done, 1))]
				}
				done++
				return keys[done-1]
			}
			worn.commit(worn.puts(shape{value: s.value, batch: 1 + worn.random.IntN(s.batch)}, next)...)
		}
		a, b := fresh.Space(), worn.Space()
		a.Files, b.Files = 0, 0
		require.Equal(t, a, b)
	})
}

func TestSpaceReturnsWhileTheLogRuns(t *testing.T) {
	forShapes(t, func(t *testing.T, s shape) {
		b := newBench(t, vfstest.Options{Size: s.volume}, Options{})
		b.fillRoom(s)
		var changes []Change
		for key := range len(b.want.records) {
			if key%8 != 0 { // every segment keeps live records
				changes = append(changes, deletion(key))
			}
		}
		b.commit(changes...)
		b.reclaim()
		require.LessOrEqual(t, b.fs.Used(), b.Space().Used*3/2+2*b.nominalReserve())

		require.NoError(t, b.Commit(&Batch{Wipe: true}))
		b.reclaim()
		require.LessOrEqual(t, b.fs.Used(), 2*b.nominalReserve())
		require.False(t, b.NeedsReclaim())
	})
}

func TestWorkOfCleanerIsBounded(t *testing.T) {
	parts.Repetition(t)
	for name, c := range map[string]struct {
		hotShare         int
		maxAmplification float64
	}{"random overwrites": {1, 3}, "a hot set beside cold data": {20, 1.5}} {
		t.Run(name, func(t *testing.T) {
			s := shape{volume: 24 * miB, value: 4 * kiB, batch: 16}
			b := newBench(t, vfstest.Options{}, Options{})
			for b.Space().Used < s.volume {
				require.NoError(t, b.putNew(s))
			}
			keys := len(b.want.records) / c.hotShare
			b.overwrite(s, keys, s.volume)

			const batches = 500
			var written, maxWritten, maxRead, maxUsed int64
			for range batches {
				before := b.fs.Counters()
				b.overwrite(s, keys, 1)
				after := b.fs.Counters()
				written += after.BytesWritten - before.BytesWritten
				maxWritten = max(maxWritten, after.BytesWritten-before.BytesWritten)
				maxRead, maxUsed = max(maxRead, after.BytesRead-before.BytesRead), max(maxUsed, b.fs.Used())
			}
			amplification := float64(written) / float64(batches*s.batchBytes())
			t.Logf("%.2f bytes per byte; a batch writes up to %d and reads %d; %d used", amplification, maxWritten, maxRead, maxUsed)
			require.LessOrEqual(t, amplification, c.maxAmplification)
			require.LessOrEqual(t, maxWritten, int64(3*maxMovedBytes))
			require.LessOrEqual(t, maxRead, int64(2*maxExaminedBytes))
			require.LessOrEqual(t, maxUsed, s.volume*3/2+2*b.nominalReserve())
		})
	}
}

// Each commit that retires a segment has the state, and must not fill another segment.
func TestCleanerRestsWithStateLongerThanSegment(t *testing.T) {
	for _, length := range []int{1000, 2000, 3000, 5000, 20_000} {
		b := newBench(t, vfstest.Options{}, Options{SegmentBytes: blockSize})
		for range 20 {
			require.NoError(t, b.Commit(&Batch{State: []byte(noise[:length]), Changes: []Change{put(0, "value")}}))
			b.reclaim()
		}
		require.Less(t, len(b.segments), 5)
	}
}

// If the log returned files or their ends to get consecutive space, the other program would take
// them.
func TestLongOverwritesKeepReserveFromAnotherProgram(t *testing.T) {
	parts.Long(t)
	const liveBytes = 30 * miB
	for seed, valueBytes := range []int{70_000, 500_000, miB, 1_500_000, 3 * miB, 12 * miB} {
		t.Run(fmt.Sprint(valueBytes), func(t *testing.T) {
			b := newBench(t, vfstest.Options{Size: 180 * miB, Seed: uint64(seed)}, Options{})
			keys, value := liveBytes/valueBytes, strings.Repeat(noise, 3)[:valueBytes]
			for key := range keys {
				b.commit(put(key, value))
			}
			b.fs.TakeFreeSpace(true)
			owned := b.Space().Files
			for i := 0; i*valueBytes < 4*liveBytes; i++ {
				var overwrites []Change
				for range 1 + b.random.IntN(1+512*kiB/valueBytes) {
					overwrites = append(overwrites, put(b.random.IntN(keys), value))
				}
				require.NoError(t, b.tryCommit(overwrites...))
				if i%20 == 0 {
					b.reclaim()
				}
			}
			require.Greater(t, b.Space().Files, owned-miB/2)
			b.restart()
		})
	}
}

// The batch of an overwrite may have the promise of another key, or a slightly longer value.
func TestLongOverwriteWithLittleGrowthFitsReserve(t *testing.T) {
	parts.Long(t)
	const keys, valueBytes = 2, 5 * miB
	b, text := newBench(t, vfstest.Options{Size: 40 * miB}, Options{}), strings.Repeat(noise, 3)
	for key := range keys {
		b.commit(put(key, text[:valueBytes]))
	}
	b.fs.TakeFreeSpace(true)
	for i := range 10 {
		b.commit(put(i%keys, text[:valueBytes+i]), put(keys, "promise"))
		b.commit(deletion(keys))
	}
	b.restart()
}

// A replaced value may leave two segments half live. The cleaner must have the room for one half,
// even if the volume was not full when they were written.
func TestLongValueMakesNoLongSegment(t *testing.T) {
	b := newBench(t, vfstest.Options{Size: 4 * miB}, Options{SegmentBytes: 32 * kiB})
	b.commit(put(0, noise[:256*kiB]))
	for _, g := range b.segments {
		require.LessOrEqual(t, g.length, b.nominalReserve()/2)
	}
	b.restart()
}

func TestWipeKeepsLongValueOfItsBatch(t *testing.T) {
	b := newBench(t, vfstest.Options{Size: miB}, Options{SegmentBytes: 2 * blockSize})
	b.fs.TakeFreeSpace(false)
	batch := Batch{Wipe: true, Changes: []Change{put(0, noise[:3*blockSize])}}
	b.want.apply(&batch)
	require.NoError(t, b.Commit(&batch))
	b.restart()
}
