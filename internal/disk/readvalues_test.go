package disk

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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

func TestReadValuesSeesEveryAppend(t *testing.T) {
	s := openSmall(t, memoryDir(t), 1, 32)
	var all []paxos.Write
	for i := range 150 {
		key := fmt.Sprintf("%0*d", 1+i%7*100, i)
		all = append(all, record(key, 1, []int{1, 300, 4000, 5000, 700, 40_000}[i%6]))
		require.NoError(t, s.Append(all[i:]))
		requireValues(t, s, all[max(i-8, 0):]...)
	}
	requireValues(t, s, all...)

	require.NoError(t, s.Append([]paxos.Write{record("0", 2, 5), {Kind: paxos.WriteDrop, Record: all[42].Record}}))
	require.NoError(t, s.(*disk).flush())
	values, err := s.ReadValues([]paxos.ValueRef{refOf(all[0]), refOf(all[42]), {Key: all[2].Record.Key}, {Key: "absent"}})
	require.NoError(t, err)
	require.Equal(t, make([]paxos.Value, 4), values)

	brief := record("only in the journal", 1, 300)
	require.NoError(t, s.Append([]paxos.Write{brief, {Kind: paxos.WriteDrop, Record: brief.Record}}))
	values, err = s.ReadValues([]paxos.ValueRef{refOf(brief)})
	require.NoError(t, err)
	require.Empty(t, values[0])

	require.NoError(t, s.Close())
	_, err = s.ReadValues([]paxos.ValueRef{refOf(all[2])})
	require.ErrorIs(t, err, ErrClosed)
}

func TestReplacedValueIsReadableUntilItIsOffered(t *testing.T) {
	const sectors, length = 32, 1000
	s, chance := openSmall(t, memoryDir(t), 1, sectors).(*disk), rand.New(rand.NewPCG(1, 1))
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
		number := chance.IntN(1 + chance.IntN(60)) // some keys change within one journal
		key := fmt.Sprintf("%0*d", 1+number%3*400, number)
		w := record(key, 1+i, length+int(i%50))
		if i%97 == 0 { // it bypasses the journals
			w = record(key, 1+i, 2*sectors*sectorSize)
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
	require.NoError(t, s.flush())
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
	s, w := openSmall(t, dir, 1, 2), record("key", 1, 4000)
	require.NoError(t, s.Append([]paxos.Write{w}))
	requireValues(t, s, w)
	path := filepath.Join(dir, FileName)
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.Replace(content, []byte("vvvv"), []byte("vvwv"), 1), 0o600))
	_, err = s.ReadValues([]paxos.ValueRef{refOf(w)})
	require.ErrorIs(t, err, ErrDamaged)
}

// interruptedFile calls a function after each read.
type interruptedFile struct {
	io.ReaderAt
	interrupt func()
}

func (f interruptedFile) ReadAt(b []byte, at int64) (int, error) {
	defer f.interrupt()
	return f.ReaderAt.ReadAt(b, at)
}

// duringNextRead runs f in the middle of the next lookup in the tree.
func duringNextRead(s Store, f func()) {
	tree := *s.(*disk).snapshot.Load()
	tree.file = interruptedFile{tree.file, sync.OnceFunc(f)}
	s.(*disk).snapshot.Store(&tree)
}

func TestHungReadDelaysOnlyItself(t *testing.T) {
	s, w := openSmall(t, memoryDir(t), 1, 2), record("key", 1, 4000)
	require.NoError(t, s.Append([]paxos.Write{w}))
	tree := s.(*disk).snapshot.Load()
	duringNextRead(s, func() {
		s.(*disk).snapshot.Store(tree)
		for i := range 50 { // reuses the pages of the read, and makes bbolt remap the file
			other := record(fmt.Sprint(i), 1, 3000)
			require.NoError(t, s.Append([]paxos.Write{other}))
			requireValues(t, s, other)
		}
	})
	requireValues(t, s, w)

	duringNextRead(s, func() { require.NoError(t, s.Close()) })
	_, err := s.ReadValues([]paxos.ValueRef{refOf(w)})
	require.ErrorIs(t, err, ErrClosed)
}

func TestReadsOfBatchOverlap(t *testing.T) {
	s, all := openSmall(t, memoryDir(t), 1, 2).(*disk), make([]paxos.Write, 128)
	for i := range all {
		all[i] = record(fmt.Sprint(i*37%len(all)), 1, 4000)
	}
	require.NoError(t, s.Append(all))
	const latency = time.Millisecond
	s.snapshot.Load().file = interruptedFile{s.tree, func() { time.Sleep(latency) }}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		requireValues(t, s, all...)
		require.InDelta(t, 2*len(all)/maxReaders, int(time.Since(began)/latency), 4, "a leaf takes two reads")
	})
}

// slowValueFile calls a function before each read of a long value.
type slowValueFile struct {
	io.ReaderAt
	delay func()
}

func (f slowValueFile) ReadAt(b []byte, at int64) (int, error) {
	if len(b) > maxWholeNode {
		f.delay()
	}
	return f.ReaderAt.ReadAt(b, at)
}

func TestReadOfLongValueIsRepeatedOnlyIfOverwritten(t *testing.T) {
	for transactions, wantReads := range map[int]int{1: 1, 6: 2} {
		s, w, reads := openSmall(t, memoryDir(t), 1, 2).(*disk), record("key", 1, 100_000), 0
		require.NoError(t, s.Append([]paxos.Write{w}))
		s.snapshot.Load().file = slowValueFile{s.tree, func() {
			reads++
			for i := range transactions { // each moves the value
				require.NoError(t, s.Append([]paxos.Write{record("a", uint64(1+i), 1100+i)}))
			}
			s.snapshot.Load().file = slowValueFile{s.tree, func() { reads++ }}
		}}
		requireValues(t, s, w)
		require.Equal(t, wantReads, reads)
	}
}
