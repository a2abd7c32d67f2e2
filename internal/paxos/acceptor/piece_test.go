package acceptor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

var (
	writer   = paxos.NodeID{Name: "w", Incarnation: 1}
	pieceCfg = &paxos.Config{Cluster: 1, Epoch: 1, Size: 1, Seats: []paxos.Seat{{Node: writer, Since: 1}}}
)

// slotMates are keys of one slot.
func slotMates(n int) []paxos.Key {
	var keys []paxos.Key
	for i := 0; len(keys) < n; i++ {
		if k := paxos.Key(fmt.Sprint("k", i)); paxos.SlotOf(k) == paxos.SlotOf("k0") {
			keys = append(keys, k)
		}
	}
	return keys
}

// writtenTo is an acceptor that is written to while it is being read.
type writtenTo struct {
	*Acceptor
	r       *rand.Rand
	keys    []paxos.Key
	counter uint64
}

func newWrittenTo(seed uint64, keys []paxos.Key) *writtenTo {
	return &writtenTo{Acceptor: NewAcceptor(writer), r: rand.New(rand.NewPCG(seed, 0)), keys: keys}
}

// write makes a random change to a key: a promise, a value, a tombstone, or the
// collecting of one.
func (a *writtenTo) write() {
	var out paxos.Output
	k := a.keys[a.r.IntN(len(a.keys))]
	a.counter++
	b := paxos.Ballot{Counter: a.counter, Proposer: writer}
	e := &paxos.Entry{Rev: b, Value: paxos.Value(make([]byte, a.r.IntN(200)))}
	switch a.r.IntN(4) {
	case 0:
		a.Step(0, pieceCfg, writer, paxos.Prepare{Key: k, Ballot: b}, &out)
	case 1:
		a.Step(0, pieceCfg, writer, paxos.Accept{Key: k, Ballot: b, Entry: e}, &out)
	case 2:
		a.Step(0, pieceCfg, writer, paxos.Accept{Key: k, Ballot: b, Entry: &paxos.Entry{Rev: b, Tombstone: true}}, &out)
	case 3:
		if s, ok := a.find(k); ok {
			a.Step(0, pieceCfg, writer, paxos.Collect{Key: k, Ballot: s.Held.Ballot}, &out)
		}
	}
}

func (a *writtenTo) find(k paxos.Key) (paxos.KeyRecord, bool) {
	st := a.State(paxos.SlotOf(k))
	i := slices.IndexFunc(st.Records, func(r paxos.KeyRecord) bool { return r.Key == k })
	if i < 0 {
		return paxos.KeyRecord{Key: k, Promised: st.Floor}, false
	}
	return st.Records[i], true
}

// readAll merges all pieces of a into m, and calls between after each.
func readAll(t *testing.T, a *writtenTo, m *Acceptor, room int, between func()) {
	var out paxos.Output
	for from := (paxos.Place{}); from.Slot < paxos.Slots; {
		states, next := a.Chunk(from, paxos.Slots, room)
		require.Positive(t, next.Compare(from))
		weight, longest := 0, 0
		for _, st := range states {
			weight += st.Weight()
			for _, r := range st.Records {
				longest = max(longest, r.Weight())
			}
			m.Merge(1, st, &out)
		}
		require.LessOrEqual(t, weight, room+longest+paxos.MinWeight, "a piece is bounded")
		from = next
		between()
	}
}

// A source is written to between two pieces of a slot: promises, votes, collected
// tombstones. For every key, the reader gets at least what the source had promised and
// accepted when the reading began.
func TestChunksReadAtDifferentTimesLoseNothing(t *testing.T) {
	keys := slotMates(6)
	for seed := range uint64(3000) {
		a := newWrittenTo(seed, keys)
		for range a.r.IntN(20) {
			a.write()
		}
		began := make(map[paxos.Key]paxos.KeyRecord)
		for _, k := range keys {
			began[k], _ = a.find(k)
		}
		// A node that merges in the epoch of a reset has content of its own.
		m := newWrittenTo(seed+1, keys)
		for range m.r.IntN(3) * 3 {
			m.write()
		}
		readAll(t, a, m.Acceptor, 1+a.r.IntN(600), func() {
			for range a.r.IntN(4) {
				a.write()
			}
		})
		for _, was := range began {
			requireTakenOver(t, was, m, seed)
		}
	}
}

func requireTakenOver(t *testing.T, was paxos.KeyRecord, m *writtenTo, seed uint64) {
	is, found := m.find(was.Key)
	require.False(t, is.Promised.Less(was.Promised), "seed %d: of %s a promise was lost: %s below %s",
		seed, was.Key, is.Promised, was.Promised)
	if was.Held.Entry == nil || found && !is.Held.Ballot.Less(was.Held.Ballot) {
		return
	}
	// Only a tombstone, or an entry that was erased and then collected, may be missing.
	collected := m.State(paxos.SlotOf(was.Key)).Collected
	require.False(t, collected.Less(was.Held.Ballot), "seed %d: %s lost %s", seed, was.Key, was.Held.Entry)
	require.False(t, is.Promised.Less(was.Held.Ballot), "seed %d: %s is open below %s", seed, was.Key, was.Held.Ballot)
}
