package disk

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func liveHeapBytes() int {
	runtime.GC()
	runtime.GC() // for what a pool held
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// storeWith returns a directory with some writes.
func storeWith(t *testing.T, count int, write func(i int) paxos.Write) (dir string) {
	dir = memoryDir(t)
	s := open(t, dir, 1)
	var ws []paxos.Write
	for i := range count {
		if ws = append(ws, write(i)); len(ws) == 200 || i == count-1 {
			require.NoError(t, s.Append(ws))
			ws = ws[:0]
		}
	}
	require.NoError(t, s.Close())
	return dir
}

// The promises have long keys, so that few of them exceed maxDeferredBytes.
func TestLoadKeepsFewPromisesInMemory(t *testing.T) {
	const keyBytes = 4000
	const keys = 3 * maxDeferredBytes / keyBytes
	dir := storeWith(t, keys, func(i int) paxos.Write {
		w := record(fmt.Sprintf("%0*d", keyBytes, i), 1, 1)
		w.Record.Promised.Counter++
		return w
	})
	s, err := Open(dir, nodeA, 2)
	require.NoError(t, err)
	defer s.Close()
	var kinds []paxos.WriteKind
	var heap []int
	require.NoError(t, s.Load(func(w paxos.Write) {
		if kinds = append(kinds, w.Kind); len(kinds)%(keys/4) == 1 {
			heap = append(heap, liveHeapBytes())
		}
	}))
	require.Equal(t, slices.Concat(slices.Repeat([]paxos.WriteKind{paxos.WriteRecord}, keys),
		slices.Repeat([]paxos.WriteKind{paxos.WritePromise}, keys)), kinds)
	require.Less(t, slices.Max(heap)-heap[0], 2*maxDeferredBytes)
}

// A member that is limited by its memory must hold as many keys after an upgrade as before. The
// bounds are what release 0.6 takes, which has no index of its disk. The keys almost fill the
// acceptor's hash tables, and the name of their bucket is as short as possible.
func TestKeysTakeNoMoreMemoryThanWithoutIndex(t *testing.T) {
	parts.Long(t)
	const keys, now = 90_000, 1_800_000_000_000_000
	at := func(counter int) paxos.Ballot {
		return paxos.Ballot{Counter: uint64(now + counter), Proposer: paxos.NodeID{Name: nodeA, Incarnation: 1}}
	}
	for name, test := range map[string]struct {
		change   func(e *paxos.Entry)
		maxBytes float64
	}{
		"permanent": {func(*paxos.Entry) {}, 81.9},
		"changed": {func(e *paxos.Entry) {
			e.Ties, e.Prev = paxos.MutableTies, at(0)
			e.Lineage = &paxos.Lineage{Since: e.Prev, Ancestors: []paxos.Rev{e.Prev}}
		}, 103.5},
		"tied": {func(e *paxos.Entry) { e.Ties = []paxos.Tie{{Kind: paxos.TieNode, Node: nodeA, Creation: 1}} }, 497.7},
	} {
		dir := storeWith(t, keys, func(i int) paxos.Write {
			w := record(fmt.Sprintf("\x01b\x83m\x00\x00\x00\x10%016d", i), 1, 22)
			r := &w.Record
			r.Promised, r.Held.Ballot, r.Held.Entry.Rev, r.Held.Epoch = at(1+i*1e4), at(1+i*1e4), at(1+i*1e4), 1
			test.change(r.Held.Entry)
			return w
		})
		before := liveHeapBytes()
		s, err := Open(dir, nodeA, 2)
		require.NoError(t, err)
		r := newModel()
		r.Acceptor.KeepValuesOnDisk(0)
		require.NoError(t, s.Load(r.Load))
		bytes := float64(liveHeapBytes()-before) / keys
		require.Equal(t, keys, r.Acceptor.Len())
		require.NoError(t, s.Close())
		require.Less(t, bytes, test.maxBytes, name)
	}
}
