package seglog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
)

func TestNamesWithOneHashStayDistinct(t *testing.T) {
	const keys = 3
	b := newBench(t, vfstest.Options{}, Options{SegmentBytes: blockSize, HashBits: 1})
	for key := range keys {
		b.commit(put(key, fmt.Sprint(key)))
	}
	for key := range keys {
		found, err := get(b.Log, nameOf(key))
		require.NoError(t, err)
		require.Equal(t, &stored{body: "body", value: fmt.Sprint(key)}, found, "a read is wrong")
	}
}

func TestReadFollowsRecordThatTheCleanerMoves(t *testing.T) {
	b := newBench(t, vfstest.Options{Size: 1 << 20}, Options{SegmentBytes: 2 * blockSize})
	b.commit(put(0, "value"))
	_, at := b.locate(0)
	b.fs.Intercept(func(vfstest.Op, string) error { // the read has looked the record up
		b.fs.Intercept(nil)
		require.NoError(t, b.churn(1, at.segment))
		return nil
	})
	found, err := get(b.Log, nameOf(0))
	require.NoError(t, err, "a read is wrong")
	require.Equal(t, "value", found.value)
	require.Nil(t, b.segment(at.segment))
}

// versioned returns a value that begins with its version. Those of the first key have pieces.
func versioned(key int, version uint32) string {
	length := version % 500
	if key == 0 {
		length = 2500
	}
	return string(binary.BigEndian.AppendUint32(nil, version)) + noise[key+int(version):][:length]
}

func TestReadsDuringCleaningAndRecycling(t *testing.T) {
	const keys, readers, commits = 32, 3, 1500
	b := newBench(t, vfstest.Options{Size: 1 << 20}, Options{SegmentBytes: 2 * blockSize, HashBits: 3})
	var acknowledged [keys]atomic.Uint32
	names := make([]Name, keys)
	for key := range keys {
		names[key] = nameOf(key)
		b.commit(put(key, versioned(key, 0)))
	}
	b.fs.TakeFreeSpace(true)

	// Each round of a reader allows a few commits, so the reads span all of them.
	rounds, log := make(chan struct{}, 1), b.Log
	var group errgroup.Group
	for range readers {
		group.Go(func() error {
			for {
				err := readRound(log, names, acknowledged[:])
				if errors.Is(err, fault.ErrClosed) {
					return nil
				}
				if err != nil {
					t.Error(err)
				}
				select {
				case rounds <- struct{}{}:
				default:
				}
			}
		})
	}
	defer group.Wait()
	defer log.Close()
	for version := uint32(1); version <= commits && !t.Failed(); version++ {
		if version%100 == 0 {
			<-rounds
		}
		key := b.random.IntN(1 + b.random.IntN(keys))
		b.commit(put(key, versioned(key, version)))
		acknowledged[key].Store(version)
	}
	require.Greater(t, int(log.tail().number), 10*len(log.segments), "segments were cleaned")
}

// readRound calls each method that may run concurrently. A read must return a version that is at
// least as late as the one that was acknowledged before it.
func readRound(l *Log, names []Name, acknowledged []atomic.Uint32) error {
	floors := make([]uint32, len(names))
	for key := range floors {
		floors[key] = acknowledged[key].Load()
	}
	found := make([]int, len(names))
	check := func(key int, r *Record) (bool, error) {
		found[key]++
		if version := binary.BigEndian.Uint32([]byte(r.Value)); version < floors[key] || r.Value != versioned(key, version) {
			return false, fmt.Errorf("a read of key %d returns version %d, want %d or later", key, version, floors[key])
		}
		return true, nil
	}
	if err := l.Versions(names, check); err != nil {
		return err
	}
	for key, name := range names {
		if err := l.Get(name, func(r *Record) error { _, err := check(key, r); return err }); err != nil {
			return err
		}
		if found[key] != 2 {
			return fmt.Errorf("two reads of key %d return %d records", key, found[key])
		}
	}
	l.Space()
	l.NeedsReclaim()
	return l.CheckPaths()
}
