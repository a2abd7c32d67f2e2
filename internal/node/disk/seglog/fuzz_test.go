package seglog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
)

// FuzzSegments starts a log of two arbitrary segments. It must be refused as damaged, or work.
func FuzzSegments(f *testing.F) {
	addSegments(f)
	f.Fuzz(func(t *testing.T, first, second []byte, hasValidChecksums bool) {
		const maxInput, maxRead, maxAllocated = 4 * blockSize, 16 << 20, 32 << 20
		fs := vfstest.New(vfstest.Options{Size: 1 << 20})
		for i, content := range [][]byte{first, second} {
			if len(content) == 0 {
				continue
			}
			content = bytes.Clone(content[:min(len(content), maxInput)])
			content = append(content, make([]byte, roundUp(int64(len(content)), 2*blockSize)-int64(len(content)))...)
			if hasValidChecksums {
				restamp(content, uint32(i+1))
			}
			require.NoError(t, fs.WriteFile(pathOf(testPrefix, segmentInfix, uint32(i+1)), content))
		}

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := use(Options{FS: fs, Prefix: testPrefix, ID: testID, SegmentBytes: 2 * blockSize})
		runtime.ReadMemStats(&after)
		require.True(t, err == nil || errors.Is(err, fault.ErrDamaged) || vfs.LacksSpace(err), "%v", err)
		require.Less(t, fs.Counters().BytesRead, int64(maxRead))
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(maxAllocated))
		require.Zero(t, fs.OpenFiles())
	})
}

// addSegments adds each state of a short history, which has every kind of entry.
func addSegments(f *testing.F) {
	b := newBench(f, vfstest.Options{}, Options{SegmentBytes: 2 * blockSize})
	for _, batch := range []Batch{
		{Changes: []Change{put(0, "wiped")}},
		{Wipe: true, State: []byte("state"), Changes: []Change{put(1, noise[:600]), put(2, ""), put(3, "a")}},
		{Unflag: true, Changes: []Change{deletion(2), put(4, string(make([]byte, 4000)))}},
		{Changes: []Change{put(4, string(make([]byte, 2000))), put(3, "b")}},
		{Changes: []Change{deletion(1)}},
	} {
		require.NoError(f, b.Commit(&batch))
		var files [2][]byte
		for _, g := range b.segments {
			files[g.number-1] = b.fs.ReadFile(g.path)[:g.end]
		}
		f.Add(files[0], files[1], false)
		f.Add(files[0], files[1], true)
		if len(b.segments) == 2 {
			f.Add(files[0], []byte{0}, true) // an empty tail
			f.Add(files[0], files[1][:len(files[1])-sectorSize], true)
		}
	}
	require.Len(f, b.segments, 2)
}

// restamp gives valid tags and checksums to what looks like entries, so that a mutation reaches the
// decoders of their bodies.
func restamp(content []byte, segment uint32) {
	for offset := int64(0); offset+maxPrefixBytes < int64(len(content)); {
		at, rest := placeOf(segment, offset), content[offset:]
		if kind := rest[stampBytes]; kind != 0 && !bytes.HasPrefix(rest, []byte{padding, padding}) {
			tag, _ := saltOf(testID, at)
			binary.BigEndian.PutUint16(rest, tag)
		}
		y, ok := parseLayout(rest, testID, at)
		if !ok || y.size() > int64(len(rest)) {
			offset = roundUp(offset+1, sectorSize)
			continue
		}
		if y.valueBytes > 0 {
			binary.BigEndian.PutUint32(rest[y.headBytes()-checksumBytes:], crc32.Checksum(rest[y.headBytes():y.size()], castagnoli))
		}
		stamp(rest[:y.headBytes()], testID, at)
		offset += y.size()
	}
}

// use starts a log, reads it, and writes until the cleaner has had work.
func use(o Options) error {
	l, found, err := load(o)
	if err != nil {
		return err
	}
	defer l.Close()
	if err := l.Start(true); err != nil {
		return err
	}
	for name := range found.records {
		if _, err := get(l, name); err != nil {
			return err
		}
	}
	for range 12 {
		if err := l.Commit(&Batch{Changes: []Change{put(4, noise[:3000])}}); err != nil {
			return err
		}
	}
	if _, err := collect(l, l.Each); err != nil {
		return err
	}
	return l.Probe()
}
