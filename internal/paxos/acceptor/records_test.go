package acceptor

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// lasting is a record that can be packed.
func lasting(key paxos.Key, value string, counter uint64) *record {
	b := paxos.Ballot{Counter: counter, Proposer: paxos.NodeID{Name: fmt.Sprint("n", counter%5), Incarnation: counter}}
	return &record{key: key, promised: b, final: counter%2 == 0, held: paxos.Held{Ballot: b, Epoch: paxos.Epoch(counter % 3), Own: counter%3 == 0,
		Entry: &paxos.Entry{Rev: paxos.Ballot{Counter: counter - 1, Proposer: b.Proposer}, After: paxos.Unknown, Value: paxos.Value(value)}}}
}

// all yields the records of all slots.
func all(s *records) iter.Seq[*record] {
	return func(yield func(*record) bool) {
		for slot := range paxos.Slots {
			for at := range s.refs(slot) {
				if !yield(s.at(at)) {
					return
				}
			}
		}
	}
}

// Whether a record is packed makes no difference to what is read. All keys are given one of
// few hashes, so that they meet in the index.
func TestPackedRecordsReadLikeOpenOnes(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 1))
		by := newDictionary()
		s, want := &records{rows: rows{dictionary: &by}, open: new(openRecords)}, make(map[paxos.Key]*record)
		hashes := uint64(1 + r.IntN(40))
		for i := range uint64(2000) {
			k := paxos.Key(fmt.Sprint(r.IntN(300)))
			h := paxos.Hash(k) % hashes * groups
			var at ref
			var is *record
			if x := s.find(k, h); x != nil {
				at = ref(*x)
				is = s.at(at)
			}
			require.Equal(t, want[k], is, "seed %d, step %d", seed, i)
			switch {
			case is == nil:
				want[k] = lasting(k, strings.Repeat("v", r.IntN(200)), i+1)
				s.add(lasting(k, string(want[k].held.Entry.Value), i+1), h)
			case at&isOpen == 0:
				s.unpack(is, h)
			case r.IntN(4) == 0:
				s.remove(k, h)
				delete(want, k)
			default:
				require.True(t, s.pack(is, h))
			}
			require.Equal(t, len(want), s.live)
		}
		got := make(map[paxos.Key]*record)
		for r := range all(s) {
			got[r.key] = r
		}
		require.Equal(t, want, got, "seed %d", seed)
		s.demoteVotes()
		for r := range all(s) {
			require.False(t, r.held.Own || r.final || r.remembered != nil)
		}
	}
}

// Promises for a packed record add rows, which are dropped from time to time. That takes the
// longer the more records there are, and must be as much rarer.
func TestRebuildsAreRare(t *testing.T) {
	const open, promises = 4000, 10000
	by := newDictionary()
	s := &records{rows: rows{dictionary: &by}, open: new(openRecords)}
	for i := range uint64(open) {
		s.add(lasting(paxos.Key(fmt.Sprint(i)), "v", i+1), paxos.Hash(paxos.Key(fmt.Sprint(i))))
	}
	r, h, rebuilt := lasting("k", "v", 1), paxos.Hash("k"), 0
	s.add(r, h)
	require.True(t, s.pack(r, h))
	for range promises {
		before := &s.index[0]
		r = s.at(ref(*s.find("k", h)))
		s.unpack(r, h)
		require.True(t, s.pack(r, h))
		if &s.index[0] != before {
			rebuilt++
		}
	}
	require.Positive(t, rebuilt)
	require.LessOrEqual(t, rebuilt, 4*promises/open)
}
