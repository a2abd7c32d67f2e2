package tree

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// damageTest replaces the last tree of a history by damaged versions.
type damageTest struct {
	t       *testing.T
	files   treetest.Files
	want    treetest.Content
	intact  []byte
	earlier [][]byte
	refused int
}

func newDamageTest(t *testing.T, h treetest.History) *damageTest {
	d := &damageTest{t: t, want: h.LastContent()}
	for _, files := range h.Snapshots(t) {
		if d.intact != nil {
			d.earlier = append(d.earlier, d.intact)
		}
		d.files, d.intact = files, files[treetest.FileName]
	}
	return d
}

// check requires that a tree is refused, or has all that it had. A tree whose root is damaged may
// look like a database of another program.
func (d *damageTest) check(tree []byte, what ...any) {
	d.t.Helper()
	got, err := read(d.t, d.files.With(treetest.FileName, tree))
	if err == nil {
		require.Equal(d.t, d.want, got, what...)
		return
	}
	require.True(d.t, errors.Is(err, fault.ErrDamaged) || errors.Is(err, fault.ErrForeign), "%v: %v", what, err)
	d.refused++
}

// The truncated part is missing, except at the end, which was allocated in advance.
func TestTruncatedTreeIsDetected(t *testing.T) {
	d := newDamageTest(t, treetest.Mixed)
	for n := range len(d.intact) {
		if n%pageSize < 20 || n%1009 == 0 {
			d.check(d.intact[:n], "%d bytes", n)
		}
	}
	require.Greater(t, d.refused, 200)
}

func TestFlippedBitsAreDetected(t *testing.T) {
	parts.Long(t)
	d, chance := newDamageTest(t, treetest.Mixed), rand.New(rand.NewPCG(1, 1))
	for at, end := 0, int(open(t, d.files).snapshot.length()); at < end; at += 1 + chance.IntN(29) {
		damaged := slices.Clone(d.intact[:end])
		damaged[at] ^= 1 << chance.IntN(8)
		d.check(damaged, "byte %d", at)
	}
	require.Greater(t, d.refused, 300)
}

// Several pages of one earlier moment, and random bytes or zeros over whole ranges.
func TestLargeCorruptionIsDetected(t *testing.T) {
	parts.Long(t)
	d, chance := newDamageTest(t, treetest.Mixed), rand.New(rand.NewPCG(2, 2))
	end := open(t, d.files).snapshot.length()
	for range 3000 {
		damaged, old := slices.Clone(d.intact[:end]), d.earlier[chance.IntN(len(d.earlier))]
		for range 1 + chance.IntN(4) {
			at, n := chance.IntN(len(damaged)), 1+chance.IntN(3*pageSize)
			switch chance.IntN(3) {
			case 0:
				for i := at; i < min(at+n, len(damaged)); i++ {
					damaged[i] = byte(chance.Uint32())
				}
			case 1:
				clear(damaged[at:min(at+n, len(damaged))])
			case 2:
				at = max(2*pageSize, at-at%pageSize) // not the meta pages: see TestStalePagesAreDetected
				copy(damaged[at:min(at+n-n%sectorSize, len(damaged))], old[min(at, len(old)):])
			}
		}
		d.check(damaged)
	}
	require.Greater(t, d.refused, 1000)
}

// A page of an earlier transaction is noticed, if it is in use. The exception is the last meta
// page: then nothing shows that there was a last transaction.
func TestStalePagesAreDetected(t *testing.T) {
	for _, h := range []treetest.History{treetest.Mixed, treetest.Members, treetest.Twins} {
		d := newDamageTest(t, h)
		for i, old := range d.earlier {
			for at := 2 * pageSize; at+pageSize <= min(len(d.intact), len(old)); at += pageSize {
				if !slices.Equal(old[at:at+pageSize], d.intact[at:at+pageSize]) {
					damaged := slices.Clone(d.intact)
					copy(damaged[at:], old[at:at+pageSize])
					d.check(damaged, "%s: page %d of snapshot %d", h.Name, at/pageSize, i)
				}
			}
		}
		require.Positive(t, d.refused, h.Name)
	}
}

// Meta pages of transactions that do not follow each other were not written by one process. A
// single one is not trusted.
func TestCorruptMetaPagesAreDetected(t *testing.T) {
	d := newDamageTest(t, treetest.Mixed)
	for _, page := range []int{0, pageSize} {
		damaged, older := slices.Clone(d.intact), slices.Clone(d.intact)
		clear(damaged[page : page+metaLength])
		d.check(damaged)
		copy(older[page:page+pageSize], d.earlier[0][page:])
		d.check(older)
	}
	require.Equal(t, 4, d.refused)
}

func TestOtherFilesAreRefused(t *testing.T) {
	files := treetest.Unused.Last(t)
	otherBuckets := bytes.ReplaceAll(bytes.ReplaceAll(files[treetest.FileName], aboutBucket, []byte("alarm")), keysBucket, []byte("meta"))
	for name, test := range map[string]struct {
		content []byte
		want    error
	}{
		"a text":           {bytes.Repeat([]byte("a text "), 100), fault.ErrForeign},
		"an empty file":    {[]byte{}, fault.ErrDamaged},
		"zeros":            {make([]byte, 8*pageSize), fault.ErrForeign},
		"another database": {otherBuckets, fault.ErrForeign},
	} {
		_, err := read(t, files.With(treetest.FileName, test.content))
		require.ErrorIs(t, err, test.want, name)
	}
}
