package acceptor

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// drawBallot draws a ballot whose counter has any magnitude. One in four is zero.
func drawBallot(r *rand.Rand) paxos.Ballot {
	switch r.IntN(8) {
	case 0, 1:
		return paxos.Ballot{}
	case 2:
		return paxos.Unknown
	case 3:
		return paxos.Ballot{Counter: r.Uint64()}
	}
	return paxos.Ballot{Counter: r.Uint64() >> r.IntN(65), Proposer: paxos.NodeID{Name: fmt.Sprint("n", r.IntN(20)), Incarnation: r.Uint64N(10)}}
}

// drawKey draws a key that may lack a bucket, or end within its head.
func drawKey(r *rand.Rand, length int) paxos.Key {
	key := make([]byte, length)
	for i := range key {
		key[i] = "\x00\x00\x01\x05k\xff"[r.IntN(6)]
	}
	return paxos.Key(key)
}

// drawRecord draws a record that fits a row, with any combination of the optional fields.
func drawRecord(r *rand.Rand) *record {
	keyBytes := r.IntN(paxos.MaxPackedBytes+1) >> r.IntN(8)
	valueBytes := (paxos.MaxPackedBytes - keyBytes) >> r.IntN(12)
	e := &paxos.Entry{Rev: drawBallot(r), Prev: drawBallot(r), After: drawBallot(r), Value: paxos.Value(strings.Repeat("\x83", valueBytes))}
	if r.IntN(2) == 0 {
		earlier := func() paxos.Ballot { return []paxos.Ballot{e.Prev, drawBallot(r)}[r.IntN(2)] }
		e.Lineage = &paxos.Lineage{Since: earlier(), Horizon: earlier()}
		for range r.IntN(paxos.MaxAncestors + 1) {
			e.Lineage.Ancestors = append(e.Lineage.Ancestors, earlier())
		}
	}
	x := &record{key: drawKey(r, keyBytes),
		held: paxos.Held{Ballot: e.Rev, Entry: e, Epoch: paxos.Epoch(r.Uint32() >> r.IntN(32)), Own: r.IntN(2) == 0}}
	if r.IntN(2) == 0 {
		x.held.Ballot = drawBallot(r)
	}
	x.promised = x.held.Ballot
	if r.IntN(2) == 0 {
		x.promised = drawBallot(r)
	}
	switch r.IntN(4) {
	case 0:
		x.final = true
	case 1:
		e.Ties = []paxos.Tie{paxos.Mutable}
	case 2:
		e.Ties, x.remembered = []paxos.Tie{paxos.Mutable}, e
	}
	return x
}

// Every reader returns what was written, also from a copy of the row as compaction makes it.
func TestRowsKeepEveryField(t *testing.T) {
	r, by := rand.New(rand.NewPCG(1, 1)), newDictionary()
	written, compacted := &rows{dictionary: &by}, &rows{dictionary: &by}
	want := make(map[uint32]*record)
	for range 3000 {
		x := drawRecord(r)
		require.True(t, x.fitsRow())
		place, ok := written.write(x)
		require.True(t, ok)
		want[place] = x
	}
	for place, x := range want {
		promised, held := written.ballots(place)
		require.Equal(t, [...]paxos.Ballot{x.promised, x.held.Ballot, x.held.Entry.Rev}, [...]paxos.Ballot{promised, held, written.rev(place)})
		require.Equal(t, paxos.Held{Ballot: x.held.Ballot, Epoch: x.held.Epoch, Own: x.held.Own}, written.held(place, false))
		require.True(t, written.has(place, x.key))
		require.Equal(t, string(x.key), string(written.appendKey(nil, place)))
		for _, other := range []paxos.Key{x.key[:r.IntN(len(x.key)+1)], x.key + "k", drawKey(r, r.IntN(4))} {
			require.Equal(t, other == x.key, written.has(place, other))
			require.Equal(t, hasPrefix(x.key, other), written.hasPrefix(place, other))
		}
		require.Equal(t, x.held.Entry.ValueBytes(), written.valueBytes(place))
		copied, ok := compacted.add(written.encoded(place))
		require.True(t, ok)
		require.Equal(t, x, compacted.read(copied))
	}
	require.Equal(t, written.written, compacted.written)
}

func TestRowsKeepKeysOfMoreBucketsThanHeads(t *testing.T) {
	r, by := rand.New(rand.NewPCG(1, 1)), newDictionary()
	s := &rows{dictionary: &by}
	for i := range maxHeads + 10 {
		x := drawRecord(r)
		x.key = paxos.Key(fmt.Sprintf("\x04%04d\x83m\x00\x00\x00\x01k", i))
		place, _ := s.write(x)
		require.Equal(t, x.key, s.key(place))
	}
	require.Len(t, by.heads.all, maxHeads)
}

// pageBytes returns the capacity of all pages.
func pageBytes(a *Acceptor) (n int) {
	for _, g := range a.records {
		if g == nil {
			continue
		}
		for _, page := range g.pages {
			n += cap(page)
		}
	}
	return n
}

func TestChangesLeaveFewObsoleteRows(t *testing.T) {
	parts.Long(t)
	const keys = 20_000
	m, full := newMember(0), 0
	for pass := range uint64(6) {
		for i := range keys {
			m.key = paxos.Key(fmt.Sprint("key/", i))
			e := mutableEntry(1 + pass)
			e.Value = paxos.Value(strings.Repeat("v", 100))
			m.choose(e)
		}
		if pass == 0 {
			full = pageBytes(m.Acceptor)
		}
		require.Less(t, pageBytes(m.Acceptor), full*3/2, "pass %d", pass)
	}
}

func TestOnlyRecentMutableRecordsAreOpen(t *testing.T) {
	const window, keys = 10, 100
	m := newMember(window)
	for i := range keys {
		m.key = paxos.Key(fmt.Sprint(i))
		m.choose(mutableEntry(1))
		require.Equal(t, min(i+1, window), m.OpenRecords())
	}
	for i := range keys { // rounds that propose nothing
		m.step(paxos.Prepare{Key: paxos.Key(fmt.Sprint(i)), Ballot: ballotAt(2)})
		require.Equal(t, window, m.OpenRecords())
	}
	written := m.locate(m.key).in.written
	for counter := range uint64(100) {
		m.choose(mutableEntry(3 + counter))
	}
	require.Equal(t, written, m.locate(m.key).in.written, "swaps of a recent key have written rows")
}

func TestEntriesThatRowsCannotHoldStayOpen(t *testing.T) {
	for name, change := range map[string]func(*paxos.Entry){
		"intent":      func(e *paxos.Entry) { e.Value = intentValue },
		"large":       func(e *paxos.Entry) { e.Value = paxos.Value(strings.Repeat("v", paxos.MaxPackedBytes)) },
		"deadline":    func(e *paxos.Entry) { e.Ties[0].Deadline-- },
		"another tie": func(e *paxos.Entry) { e.Ties = append(e.Ties, paxos.Tie{Kind: paxos.TieNode, Node: "n"}) },
	} {
		m, e := newMember(0), mutableEntry(1)
		change(e)
		require.False(t, m.choose(e), name)
		require.Equal(t, 1, m.OpenRecords(), name)
		require.Nil(t, m.Remembered(m.key), name)
	}
}

func TestPackedMutableEntryIsListedWithItsTie(t *testing.T) {
	m := newMember(0)
	m.choose(mutableEntry(1))
	require.Zero(t, m.OpenRecords())
	require.Nil(t, m.Final(m.key))
	var listed []paxos.Tie
	m.EachStored(paxos.SlotOf(m.key), func(_ paxos.Key, ties []paxos.Tie, _ int) { listed = ties })
	require.Equal(t, []paxos.Tie{paxos.Mutable}, listed)
}

// An acceptor that packs at once sends, writes and remembers the same as one that keeps its records
// open.
func TestPackingChangesNoOutput(t *testing.T) {
	keys := slotMates(3)
	for seed := range uint64(200) {
		r, open, packing := rand.New(rand.NewPCG(seed, 2)), newMember(1000), newMember(int(seed%2))
		for step := range uint64(40) {
			key, counter := keys[r.IntN(len(keys))], 1+step/2+r.Uint64N(3)
			b, e := ballotAt(counter), mutableEntry(counter)
			if counter%5 == 0 {
				e = tombstone(counter)
			}
			message := [...]paxos.Body{
				paxos.Prepare{Key: key, Ballot: b},
				paxos.Prepare{Key: key, Ballot: b, Entry: e, Over: b, Provisional: true},
				paxos.Accept{Key: key, Ballot: b, Entry: e},
				paxos.Commit{Key: key, Ballot: b, Rev: b},
				paxos.Chosen{Key: key, Ballot: b},
				paxos.Collect{Key: key, Ballot: b},
				paxos.Query{Key: key, BallotOnly: step%2 == 0},
			}[r.IntN(7)]
			require.Equal(t, open.step(message), packing.step(message), "seed %d, step %d", seed, step)
			require.Equal(t, open.Remembered(key), packing.Remembered(key), "seed %d, step %d", seed, step)
		}
	}
}
