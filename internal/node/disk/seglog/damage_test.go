package seglog

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
)

const wornKeys = 40

// wornLog returns a log that has garbage, needed kills and recycled files, and the contents before
// its last commit. That commit has several sectors.
func wornLog(t testing.TB, seed uint64) (_ *bench, beforeLast contents) {
	b := newBench(t, vfstest.Options{Size: 1 << 20, Seed: seed}, Options{SegmentBytes: 2 * blockSize})
	b.random = newRandom(0) // the logs of all seeds differ only in their IDs
	for i := range 150 {
		if i == 60 {
			b.fs.TakeFreeSpace(true)
		}
		key := b.random.IntN(wornKeys)
		b.commit(put(key, randomText(b.random, b.random.IntN(1200))), put(b.random.IntN(4), ""), deletion(b.random.IntN(3*wornKeys)))
	}
	b.fs.ReturnSpace()
	beforeLast = b.want.clone()
	b.commit(put(0, noise[:1300]), deletion(5))
	require.Greater(t, len(b.segments), 3)
	require.Positive(t, b.usage.kills)
	return b, beforeLast
}

// copy returns a bench with a copy of the files, and no open log.
func (b *bench) copy() *bench {
	c := &bench{t: b.t, fs: b.fs.Clone(0), options: b.options, random: newRandom(0), want: b.want.clone()}
	c.options.FS = c.fs
	return c
}

// isRefused reports whether a start finds a loss or a damaged value. Otherwise the log must have
// the contents of the model, and must keep working while the cleaner scans its segments.
func (b *bench) isRefused(what string) bool {
	b.t.Helper()
	l, found, err := load(b.options)
	if errors.Is(err, fault.ErrDamaged) {
		return true
	}
	require.NoError(b.t, err, what)
	require.Empty(b.t, found.differenceFrom(b.want), "damage is not noticed: %s", what)

	b.Log = l
	require.NoError(b.t, b.Start(true), what)
	for key := range wornKeys / 2 { // the cleaner has to move the others
		require.NoError(b.t, b.tryCommit(deletion(2*key)), what)
	}
	require.NoError(b.t, b.cleanThoroughly(), what)
	b.restart()
	return false
}

// cleanThoroughly cleans as if space were low.
func (b *bench) cleanThoroughly() error {
	for {
		if freed, err := b.cleanStep(isUrgent); freed == 0 || err != nil {
			return err
		}
	}
}

// extent is a range of a segment.
type extent struct{ from, to int64 }

func (x extent) overlaps(y extent) bool { return x.from < y.to && y.from < x.to }

func sectorAt(offset int64) extent {
	offset -= offset % sectorSize
	return extent{offset, offset + sectorSize}
}

// entriesOf returns the entries that a scan of a segment finds, without their bytes.
func entriesOf(t testing.TB, l *Log, g *segment, isWanted func(*entry) bool) (all []entry) {
	r := l.newScanner(blockSize).reset(g, 0, g.end)
	for e, ok := r.next(); ok; e, ok = r.next() {
		if isWanted == nil || isWanted(&e) {
			all = append(all, entry{layout: e.layout, at: e.at})
		}
	}
	require.NoError(t, r.err)
	return all
}

func (b *bench) lastCommit() extent { return extent{b.header.at.offset(), b.header.end()} }

// isGarbage returns a function that reports whether a start needs nothing in a range of a segment.
func (b *bench) isGarbage(g *segment) func(extent) bool {
	var needed []extent
	for _, e := range entriesOf(b.t, b.Log, g, func(e *entry) bool {
		if e.kind == kindKills {
			return slices.ContainsFunc(slices.Collect(e.kills()), func(p place) bool { return b.segment(p.segment()) != nil })
		}
		return e.isIndexed() && b.index.has(b.indexedOf(e)) || e.at == placeOf(b.tail().number, int64(b.header.aboutOffset))
	}) {
		needed = append(needed, extent{e.at.offset(), e.at.offset() + e.size()})
	}
	if g == b.tail() { // the next sector may be the header of a later commit
		needed = append(needed, extent{b.header.at.offset(), b.header.end() + sectorSize})
	}
	return func(x extent) bool { return !slices.ContainsFunc(needed, x.overlaps) }
}

func TestFlippedBitIsRefusedUnlessInGarbage(t *testing.T) {
	b, _ := wornLog(t, 1)
	outcomes := map[bool]int{}
	for _, g := range b.segments {
		isGarbage := b.isGarbage(g)
		var offsets []int64
		for _, e := range entriesOf(t, b.Log, g, nil) {
			offsets = append(offsets, e.at.offset()+b.random.Int64N(e.keyAt), e.at.offset()+b.random.Int64N(e.size()))
		}
		for at := int64(sectorSize - 1); at < g.length; at += sectorSize { // padding and zeros
			offsets = append(offsets, at)
		}
		for _, at := range offsets {
			damaged, what := b.copy(), fmt.Sprintf("a bit at %d of %s", at, g.path)
			damaged.fs.FlipBit(g.path, at, b.random.IntN(8))
			isRefused := damaged.isRefused(what)
			require.False(t, isRefused && isGarbage(extent{at, at + 1}), "garbage is refused: %s", what)
			outcomes[isRefused]++
		}
	}
	require.Len(t, outcomes, 2)
}

func TestFlippedBitInLastCommitIsNoTornCommit(t *testing.T) {
	for _, value := range []string{"", noise[:1300], strings.Repeat("\x00", 1300)} {
		b := newBench(t, vfstest.Options{}, Options{SegmentBytes: 2 * blockSize})
		b.commit(put(0, "old"))
		b.commit(put(0, value))
		for last := b.lastCommit(); last.from < last.to; last.from++ {
			damaged := b.copy()
			damaged.fs.FlipBit(b.tail().path, last.from, b.random.IntN(8))
			if _, found, err := load(damaged.options); !errors.Is(err, fault.ErrDamaged) {
				require.NoError(t, err)
				require.Empty(t, found.differenceFrom(b.want), "damage is not noticed at %d", last.from)
			}
		}
	}
}

func TestBadSectorIsRefusedUnlessInGarbage(t *testing.T) {
	b, beforeLast := wornLog(t, 1)
	for name, damage := range map[string]func(fs *vfstest.FS, path string, at int64) bool{
		"zeroed": func(fs *vfstest.FS, path string, at int64) bool { fs.ZeroSector(path, at); return true },
		"stale":  (*vfstest.FS).RevertSector,
	} {
		outcomes := map[bool]int{}
		for _, g := range b.segments {
			isGarbage := b.isGarbage(g)
			for at := int64(0); at < g.length; at += sectorSize {
				damaged, what := b.copy(), fmt.Sprintf("a %s sector at %d of %s", name, at, g.path)
				if !damage(damaged.fs, g.path, at) {
					continue
				}
				if name == "zeroed" && g == b.tail() && b.lastCommit().overlaps(sectorAt(at)) {
					damaged.want = beforeLast.clone() // a power cut leaves the same bytes
				}
				isRefused := damaged.isRefused(what)
				require.False(t, isRefused && isGarbage(sectorAt(at)), "garbage is refused: %s", what)
				outcomes[isRefused]++
			}
		}
		require.Len(t, outcomes, 2, name)
	}
}

// A later commit, even a torn one, shows that a commit was durable.
func TestZeroedSectorBeforeTornCommitIsNoTornCommit(t *testing.T) {
	b := newBench(t, vfstest.Options{}, Options{SegmentBytes: 2 * blockSize})
	b.commit(put(0, noise[:1300]))
	acknowledged := b.lastCommit()
	b.commit(put(1, noise[:1300]))
	for _, torn := range []int64{0, sectorSize} {
		for at := acknowledged.from; at < acknowledged.to; at += sectorSize {
			damaged := b.copy()
			damaged.fs.ZeroSector(b.tail().path, acknowledged.to+torn)
			damaged.fs.ZeroSector(b.tail().path, at)
			if at == acknowledged.from && torn == 0 {
				continue // without both headers, the rest looks like one torn commit
			}
			_, _, err := load(damaged.options)
			require.ErrorIs(t, err, fault.ErrDamaged, "damage is not noticed at %d", at)
		}
	}
}

func TestLostOrWrongFileIsRefused(t *testing.T) {
	b, _ := wornLog(t, 1)
	foreign, _ := wornLog(t, 2)
	for _, g := range b.segments {
		content := b.fs.ReadFile(g.path)
		replaced := func(content []byte) *bench {
			damaged := b.copy()
			require.NoError(t, damaged.fs.WriteFile(g.path, content))
			return damaged
		}

		missing := b.copy()
		require.NoError(t, missing.fs.Remove(g.path))
		require.True(t, missing.isRefused("without "+g.path))

		isRefused := replaced(foreign.fs.ReadFile(g.path)).isRefused("a foreign " + g.path)
		require.True(t, isRefused || g.needed() == 0)

		for _, other := range b.segments {
			if other.number < g.number {
				swapped := replaced(b.fs.ReadFile(other.path))
				require.NoError(t, swapped.fs.WriteFile(other.path, content))
				require.True(t, swapped.isRefused(g.path+" swapped with "+other.path) || g.needed()+other.needed() == 0)
			}
		}
		for length := 0; length < len(content); length += sectorSize / 2 {
			isRefused := replaced(content[:length]).isRefused(fmt.Sprintf("%d bytes of %s", length, g.path))
			require.True(t, isRefused || g != b.tail(), "a truncated tail is not noticed")
		}
	}
}

func TestLostSegmentsAtTheEndAreRefused(t *testing.T) {
	b, _ := wornLog(t, 1)
	damaged := b.copy()
	for _, g := range slices.Backward(b.segments) {
		require.NoError(t, damaged.fs.Remove(g.path))
		require.True(t, damaged.isRefused("nothing from "+g.path+" on"))
	}
}

func TestBadSectorCostsOnlyItsEntries(t *testing.T) {
	b, _ := wornLog(t, 1)
	for _, g := range b.segments {
		intact, content := entriesOf(t, b.Log, g, nil), b.fs.ReadFile(g.path)
		for at := int64(0); at < g.end; at += sectorSize {
			want := slices.DeleteFunc(slices.Clone(intact), func(e entry) bool {
				return sectorAt(at).overlaps(extent{e.at.offset(), e.at.offset() + e.headBytes()})
			})
			for _, bad := range []string{strings.Repeat("\x00", sectorSize), strings.Repeat("\xff", sectorSize), noise[:sectorSize]} {
				_, err := g.file.WriteAt([]byte(bad), at)
				require.NoError(t, err)
				require.Subset(t, entriesOf(t, b.Log, g, nil), want, "sector at %d of %s", at, g.path)
			}
			_, err := g.file.WriteAt(content, 0)
			require.NoError(t, err)
		}
	}
}

// The rest of a damaged entry and the first byte of the next one can look like padding together.
func TestScannerFindsEntryThatBeginsLikePadding(t *testing.T) {
	const first, second = sectorSize + headerBytes, 2*sectorSize - 1
	seed := uint64(0)
	for ; ; seed++ {
		if tag, _ := saltOf(testID+seed, placeOf(1, second)); tag>>8 == padding {
			break
		}
	}
	b := newBench(t, vfstest.Options{Seed: seed}, Options{SegmentBytes: blockSize})
	damaged := put(0, "\xff")
	for damaged.Size() < second-first {
		damaged.Value += "\xff"
	}
	b.commit(damaged, put(1, "intact"))
	b.fs.FlipBit(b.tail().path, first, 0)
	records := entriesOf(t, b.Log, b.tail(), (*entry).isRecord)
	require.Len(t, records, 1)
	require.EqualValues(t, second, records[0].at.offset())
}

// locate returns the file and the location of a live record.
func (b *bench) locate(key int) (string, location) {
	all := b.index.appendAll(nil, b.hashOf(nameOf(key)))
	require.Len(b.t, all, 1)
	return b.segment(all[0].segment).path, all[0]
}

// churn overwrites a record, and lets the cleaner run, until a segment is gone or a call fails.
func (b *bench) churn(key int, segment uint32) error {
	for range 100 {
		if err := b.tryCommit(put(key, noise[:1000])); err != nil {
			return err
		}
		if err := b.cleanThoroughly(); err != nil || b.segment(segment) == nil {
			return err
		}
	}
	b.t.Fatalf("segment %d is not cleaned", segment)
	return nil
}

func TestDamagedValueIsNeverServed(t *testing.T) {
	t.Run("in its record", func(t *testing.T) { checkDamagedValue(t, 2000) })
	t.Run("in pieces", func(t *testing.T) { checkDamagedValue(t, 3000) })
}

func checkDamagedValue(t *testing.T, length int) {
	b := newBench(t, vfstest.Options{Size: 1 << 20}, Options{SegmentBytes: 2 * blockSize})
	b.commit(put(0, noise[:length]), put(1, "neighbor"))
	start := b.header.at.offset()
	b.commit()
	path, at := b.locate(0)
	b.fs.ZeroSector(path, start+1000)
	check := func() {
		_, err := get(b.Log, nameOf(0))
		require.ErrorIs(t, err, fault.ErrDamaged, "damage is not noticed")
		require.ErrorContains(t, err, nameOf(0).Key, "the head is readable")
		neighbor, err := get(b.Log, nameOf(1))
		require.NoError(t, err)
		require.Equal(t, "neighbor", neighbor.value)
		require.ErrorIs(t, b.Each(checkValue), fault.ErrDamaged)
		require.True(t, b.copy().isRefused("a damaged value"))
	}
	check()
	require.NoError(t, b.churn(2, at.segment))
	check()

	b.commit(put(0, "repaired"))
	b.restart()
}

// The digest shows that no record is lost, and the record still identifies its value.
func TestLostPieceCostsOnlyItsValue(t *testing.T) {
	b := newBench(t, vfstest.Options{}, Options{SegmentBytes: 2 * blockSize})
	b.commit(put(0, noise[:5000]))
	b.commit()
	pieces := entriesOf(t, b.Log, b.tail(), func(e *entry) bool { return e.kind == kindPiece })
	require.Len(t, pieces, 3)
	_, at := b.locate(0)
	record, err := new(reader).entry(b.tail(), b.options.ID, at)
	require.NoError(t, err)
	require.EqualValues(t, 5000, record.pieces().valueBytes)
	require.Equal(t, crc32.Checksum([]byte(noise[:5000]), castagnoli), record.pieces().checksum)
	for _, piece := range pieces {
		damaged := b.copy()
		damaged.fs.FlipBit(b.tail().path, piece.at.offset(), 0)
		_, _, err := load(damaged.options)
		require.ErrorIs(t, err, fault.ErrDamaged, "damage is not noticed")
		require.ErrorContains(t, err, nameOf(0).Key)
	}
}

func TestCleanerPassesOverDamage(t *testing.T) {
	for key, isLive := range []bool{false, true} {
		b := newBench(t, vfstest.Options{Size: 1 << 20}, Options{SegmentBytes: 2 * blockSize})
		b.commit(put(0, "garbage"), put(1, "live"), put(2, "live"))
		path, at := b.locate(key)
		b.commit(deletion(0))
		b.fs.FlipBit(path, int64(at.offset), 0)
		var finding error
		b.OnDamage = func(err error) { finding = err }

		require.NoError(t, b.churn(3, at.segment))
		require.ErrorIs(t, finding, fault.ErrDamaged)
		require.Equal(t, isLive, b.TakeDamage() != nil)
		require.Equal(t, isLive, b.copy().isRefused("a lost record"))
	}
}

// A damaged name may look like another one, with the same hash.
func TestDamagedNameDoesNotPassForAnother(t *testing.T) {
	b := newBench(t, vfstest.Options{}, Options{SegmentBytes: blockSize, HashBits: 1})
	for b.hashOf(nameOf(0)) != b.hashOf(nameOf(1)) {
		b.restart()
	}
	b.commit(put(0, ""))
	path, at := b.locate(0)
	b.fs.FlipBit(path, int64(at.offset)+stampBytes+3+int64(len(nameOf(0).Key)), 0)
	_, err := get(b.Log, nameOf(0))
	require.ErrorIs(t, err, fault.ErrDamaged)
	b.commit(put(1, "new"))
	d := b.TakeDamage()
	require.True(t, d != nil && d.MayHaveLost(nameOf(0)), "damage is not noticed")
	require.True(t, b.copy().isRefused("a lost record"))
}
