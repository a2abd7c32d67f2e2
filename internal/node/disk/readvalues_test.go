package disk

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

func refOf(w paxos.Write) paxos.ValueRef {
	return paxos.ValueRef{Key: w.Record.Key, Rev: w.Record.Held.Entry.Rev}
}

func requireValues(t *testing.T, s Store, ws ...paxos.Write) {
	t.Helper()
	var refs []paxos.ValueRef
	want := []paxos.Value{}
	for _, w := range ws {
		refs, want = append(refs, refOf(w)), append(want, w.Record.Held.Entry.Value)
	}
	values, err := s.ReadValues(refs)
	require.NoError(t, err)
	require.Equal(t, want, values)
}

// outliveReplaced writes so much that no value that was replaced before is still readable.
func outliveReplaced(t *testing.T, s Store) {
	for _, key := range []string{"filler", "second filler"} {
		require.NoError(t, s.Append([]paxos.Write{record(key, 1, 2<<20)}))
	}
}

func TestReadValuesSeesEveryAppend(t *testing.T) {
	s := openSmall(t, memoryDir(t), 1, smallSegment)
	var all []paxos.Write
	for i := range 150 {
		key := fmt.Sprintf("%0*d", 1+i%7*100, i)
		all = append(all, record(key, 1, []int{1, 300, 4000, 5000, 700, 40_000}[i%6]))
		require.NoError(t, s.Append(all[i:]))
		requireValues(t, s, all[max(i-8, 0):]...)
	}
	requireValues(t, s, all...)

	require.NoError(t, s.Append([]paxos.Write{record("0", 2, 5), {Kind: paxos.WriteDrop, Record: all[42].Record}}))
	outliveReplaced(t, s)
	values, err := s.ReadValues([]paxos.ValueRef{refOf(all[0]), refOf(all[42]), {Key: all[2].Record.Key}, {Key: "absent"}})
	require.NoError(t, err)
	require.Equal(t, make([]paxos.Value, 4), values)

	brief := record("in one batch", 1, 300)
	require.NoError(t, s.Append([]paxos.Write{brief, {Kind: paxos.WriteDrop, Record: brief.Record}}))
	values, err = s.ReadValues([]paxos.ValueRef{refOf(brief)})
	require.NoError(t, err)
	require.Empty(t, values[0])

	require.NoError(t, s.Close())
	_, err = s.ReadValues([]paxos.ValueRef{refOf(all[2])})
	require.ErrorIs(t, err, ErrClosed)
}

func TestReplacedValueIsReadableUntilItIsOffered(t *testing.T) {
	const length = 1000
	s, chance := openSmall(t, memoryDir(t), 1, smallSegment), rand.New(rand.NewPCG(1, 1))
	var offered sync.Map
	s.OnReplace(func(all []Replaced) {
		for _, r := range all {
			ref := paxos.ValueRef{Key: r.Key, Rev: r.Entry().Rev}
			values, err := s.ReadValues([]paxos.ValueRef{ref})
			assert.NoError(t, err)
			assert.Equal(t, []paxos.Value{r.Entry().Value}, values)
			offered.Store(ref, r.Entry().Value)
		}
	})
	current := make(map[string]paxos.Write)
	var replaced []paxos.Write
	for i := range uint64(600) {
		number := chance.IntN(1 + chance.IntN(60)) // some keys change within one segment
		key := fmt.Sprintf("%0*d", 1+number%3*400, number)
		w := record(key, 1+i, length+int(i%50))
		if i%97 == 0 { // it is longer than a segment
			w = record(key, 1+i, 2*smallSegment)
		}
		if old, ok := current[key]; ok {
			replaced = append(replaced, old)
		}
		current[key] = w
		if i%5 == 0 {
			w = paxos.Write{Kind: paxos.WriteDrop, Record: w.Record}
			delete(current, key)
		}
		require.NoError(t, s.Append([]paxos.Write{w}))
	}
	outliveReplaced(t, s)
	for _, w := range replaced {
		value, _ := offered.Load(refOf(w))
		require.Equal(t, w.Record.Held.Entry.Value, value)
	}
	values, err := s.ReadValues([]paxos.ValueRef{refOf(replaced[0])})
	require.NoError(t, err)
	require.Empty(t, values[0])
}

func TestReadValuesDetectsDamage(t *testing.T) {
	dir := memoryDir(t)
	s, w := open(t, dir, 1), record("key", 1, 4000)
	require.NoError(t, s.Append([]paxos.Write{w}))
	requireValues(t, s, w)
	corrupt(t, segmentsIn(t, vfs.OS{}, dir)[0], "vvvv")
	values, err := s.ReadValues([]paxos.ValueRef{refOf(w)})
	require.NoError(t, err)
	require.Empty(t, values[0])
	require.Equal(t, []paxos.Key{"key"}, s.TakeDamage().Values())
	require.Nil(t, s.TakeDamage())
}

// duringNextRead runs f in the middle of the next read of a file.
func duringNextRead(fsys *vfstest.FS, f func()) {
	fsys.Intercept(func(vfstest.Op, string) error {
		fsys.Intercept(nil)
		f()
		return nil
	})
}

func TestHungReadDelaysOnlyItself(t *testing.T) {
	fsys, w := vfstest.New(vfstest.Options{}), record("key", 1, 4000)
	s, _ := mustStart(t, fsys)
	require.NoError(t, s.Append([]paxos.Write{w, record("other", 1, 20_000)}))
	first := segmentsIn(t, fsys, simulatedDir)[0]
	duringNextRead(fsys, func() {
		// Each later segment has more live bytes, so the cleaner moves the value of the read.
		for i := uint64(2); slices.Contains(segmentsIn(t, fsys, simulatedDir), first); i++ {
			require.Less(t, i, uint64(100))
			other := record("other", i, 20_000)
			require.NoError(t, s.Append([]paxos.Write{other, record(fmt.Sprint(i), 1, 6000)}))
			requireValues(t, s, other)
		}
	})
	requireValues(t, s, w)

	duringNextRead(fsys, func() { require.NoError(t, s.Close()) })
	_, err := s.ReadValues([]paxos.ValueRef{refOf(w)})
	require.ErrorIs(t, err, ErrClosed)
}

func TestHungWriteDelaysNoRead(t *testing.T) {
	fsys, w := vfstest.New(vfstest.Options{}), record("key", 1, 4000)
	s, _ := mustStart(t, fsys)
	require.NoError(t, s.Append([]paxos.Write{w}))
	calls := 0
	fsys.Intercept(func(op vfstest.Op, _ string) error {
		if op != vfstest.OpRead {
			calls++
			requireValues(t, s, w)
			require.NoError(t, s.CheckPaths())
			require.Positive(t, s.Space().Used)
			s.NeedsReclaim()
		}
		return nil
	})
	for i := range uint64(100) {
		require.NoError(t, s.Append([]paxos.Write{record("other", 1+i, 3000)}))
	}
	require.Greater(t, calls, 200)
}

func TestReadsOfBatchOverlap(t *testing.T) {
	fsys, all := vfstest.New(vfstest.Options{}), votes(128, 4000)
	s, _ := mustStart(t, fsys)
	require.NoError(t, s.Append(all))
	const latency = time.Millisecond
	fsys.Intercept(func(vfstest.Op, string) error {
		time.Sleep(latency)
		return nil
	})
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		requireValues(t, s, all...)
		require.InDelta(t, len(all)/8, int(time.Since(began)/latency), 1, "eight readers take one read for each value")
	})
}
