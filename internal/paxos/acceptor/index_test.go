package acceptor

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// pathOf returns the paths that select the keys of the bucket "x/" that continue with text.
func pathOf(text string) paxos.Paths { return paxos.NewPaths(paxos.PathOf(text).String()) }

// load adds packed records, as a restart from disk does.
func (s *shelf) load(prefix string, n int) {
	for i := range n {
		s.n++
		b := paxos.Ballot{Counter: s.n, Proposer: s.a.self}
		s.a.Load(paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: paxos.Key(fmt.Sprint(prefix, i)), Promised: b,
			Held: paxos.Held{Ballot: b, Entry: &paxos.Entry{Rev: b}}}})
	}
}

// buildIndex requests the index of the bucket "x/", and completes it.
func (s *shelf) buildIndex() {
	s.a.useIndex("x/")
	for s.a.HasIncompleteIndex() {
		s.a.BuildIndex()
	}
}

// listByPrefix lists the keys of the bucket "x/" that continue with text. It returns the number of
// requests too.
func (s *shelf) listByPrefix(text string) (held []paxos.HeldRev, requests int) {
	for c := (paxos.Cursor{}); c.Slot < paxos.Slots; requests++ {
		ans := s.a.inventory(paxos.InventoryRequest{Prefix: "x/", From: c, ForCaller: true}, pathOf(text))
		held, c = append(held, ans.Held...), ans.Next
	}
	return held, requests
}

// pages returns the keys of the bucket "x/" that continue with text, from ranges.
func (s *shelf) pages(text string, limit int) (keys []paxos.Key) {
	for q := (paxos.RangeRequest{Prefix: "x/", Path: pathOf(text)[0], Limit: limit}); ; q.After = keys[len(keys)-1] {
		ans := s.a.Range(q)
		require.True(s.t, ans.Indexed)
		require.LessOrEqual(s.t, len(ans.Keys), limit)
		keys = append(keys, ans.Keys...)
		if !ans.More {
			return keys
		}
	}
}

func TestPrefixListingVisitsOnlyItsKeys(t *testing.T) {
	for _, others := range []int{500, 50_000} {
		s := newShelf(t)
		s.load("x/a", others/2)
		s.load("x/m", 10)
		s.load("x/z", others/2)
		scanned, _ := s.listByPrefix("m")
		s.buildIndex()
		held, requests := s.listByPrefix("m")
		require.Len(t, held, 10)
		require.Equal(t, scanned, held)
		require.Equal(t, 1, requests)

		read, visited := s.a.candidatesOf(selection{"x/", pathOf("m")}), 0
		for slot := range paxos.Slots {
			visited += len(read(slot))
		}
		require.Equal(t, 10, visited)

		sorted := s.a.inventory(paxos.InventoryRequest{Prefix: "x/", From: NewOrdered("x/").From, ForCaller: true}, pathOf("m"))
		require.Len(t, sorted.Held, 10)
		require.Equal(t, groups, sorted.EndGroup, "one reply covers all slots")
		require.False(t, s.a.changes.enabled, "a listing by prefix needs no change log")
	}
}

// The index and the scan give the same pages, also for more keys than fit into a reply or may be
// examined for one.
func TestPrefixListingOfManyKeysIsComplete(t *testing.T) {
	for _, n := range []int{3000, inventoryScan + 1} {
		s := newShelf(t)
		s.load("x/m", n)
		s.load("x/z", 100)
		s.load("y/m", 100)
		s.erase("x/m7")
		scanned, _ := s.listByPrefix("m")
		s.buildIndex()
		held, requests := s.listByPrefix("m")
		require.Len(t, held, n)
		require.True(t, slices.Equal(scanned, held))
		require.Greater(t, requests, 1)
		keys := s.pages("m", 700)
		require.Len(t, keys, n)
		require.True(t, slices.IsSorted(keys))
	}
}

func TestIndexIsBuiltInShortStepsAndNotReadBefore(t *testing.T) {
	s := newShelf(t)
	s.load("x/a", 20_000)
	require.False(t, s.a.Range(paxos.RangeRequest{Prefix: "x/"}).Indexed)
	x, added := s.a.indexes.all[0], 0
	require.Zero(t, x.len, "the request itself adds nothing")
	for ; s.a.HasIncompleteIndex(); added++ {
		require.False(t, s.a.Range(paxos.RangeRequest{Prefix: "x/"}).Indexed)
		s.put(paxos.Key(fmt.Sprint("x/new", added))) // in slots before and after the position of the build
		before := x.len
		s.a.BuildIndex()
		require.Less(t, x.len-before, 2*indexStepWork)
	}
	require.Len(t, s.pages("new", 10), added)
	require.Equal(t, 20_000+added, s.a.Indexed())
}

func TestIndexCountsRecords(t *testing.T) {
	s := newShelf(t)
	s.buildIndex()
	s.put("x/m")
	require.Equal(t, 1, s.a.Indexed())
	s.a.drop("x/m", &paxos.Output{})
	require.Zero(t, s.a.Indexed())
}

func TestIndexFollowsRecords(t *testing.T) {
	s := newShelf(t)
	s.put("x/m1")
	s.buildIndex()
	s.put("x/m2")
	s.put("y/m3")
	erased := s.erase("x/m1")
	require.Equal(t, []paxos.Key{"x/m1", "x/m2"}, s.pages("m", 1), "the tombstone may not be chosen")

	s.a.Step(0, shelfConfig, s.a.self, paxos.Collect{Key: "x/m1", Ballot: erased}, &paxos.Output{})
	require.Equal(t, []paxos.Key{"x/m2"}, s.pages("m", 1))
	ans := s.a.inventory(paxos.InventoryRequest{Prefix: "x/", From: paxos.Cursor{Log: 7}}, pathOf("m"))
	require.Equal(t, erased, ans.Floor)

	s.a.Wipe(&paxos.Output{})
	s.buildIndex()
	require.Empty(t, s.pages("m", 1))
}

func TestOnlyRequestedBucketsHaveAnIndex(t *testing.T) {
	s := newShelf(t)
	s.load("x/", 5)
	s.load("y/", 7)
	s.read("x/", paxos.Cursor{})
	require.Empty(t, s.a.indexes.all)

	s.buildIndex()
	require.Nil(t, s.a.useIndex("x"))
	require.Nil(t, s.a.useIndex("x/1"))
	require.False(t, s.a.HasIncompleteIndex(), "those prefixes overlap the bucket")
}

func TestOnlyEmptyIndexIsDroppedWhenIdle(t *testing.T) {
	s := newShelf(t)
	s.load("x/", 5)
	s.a.useIndex("y/")
	s.buildIndex()
	for range maxIdleSweeps {
		s.a.NextSweep()
	}
	require.Len(t, s.a.indexes.all, 2)
	s.a.NextSweep()
	require.Len(t, s.a.indexes.all, 1)
	require.Len(t, s.pages("", 10), 5)
}

func TestPersistentMemberNeverWaitsForIndex(t *testing.T) {
	s := newShelf(t)
	s.a.KeepValuesOnDisk(0)
	for range 2 {
		s.load("\x01a", 3000)
		s.put("\x01bkey")
		for prefix, want := range map[paxos.Key][]paxos.Key{"\x01a": {"\x01a0", "\x01a1"}, "\x01b": {"\x01bkey"}, "\x01c": nil} {
			ans := s.a.Range(paxos.RangeRequest{Prefix: prefix, Limit: 2})
			require.True(t, ans.Indexed)
			require.Equal(t, want, ans.Keys)
		}
		s.a.Wipe(&paxos.Output{})
	}
}

func TestRangeOfLongKeysIsBounded(t *testing.T) {
	s := newShelf(t)
	s.load("x/"+string(make([]byte, maxRangeBytes/2)), 5)
	s.buildIndex()
	ans := s.a.Range(paxos.RangeRequest{Prefix: "x/", Limit: 100})
	require.Len(t, ans.Keys, 2)
	require.True(t, ans.More)
}

func TestLongPollOfPrefixIgnoresOtherKeysAndListings(t *testing.T) {
	s := newShelf(t)
	_, c, _ := s.read("x/", paxos.Cursor{})
	spare := paxos.NodeID{Name: "d", Incarnation: 1}
	var out paxos.Output
	poll := paxos.PrefixRequest{Request: paxos.InventoryRequest{Prefix: "x/", From: c, MayWait: true}, Paths: pathOf("m")}
	s.a.AskPrefixes(shelfConfig, spare, true, poll, &out)
	s.a.Ask(shelfConfig, spare, true, paxos.InventoryRequest{Prefix: "x/", ForCaller: true}, &paxos.Output{})
	s.put("x/a")
	s.a.Notify(shelfConfig, "x/a", &out)
	require.Empty(t, out.Messages)
	rev := s.put("x/m")
	s.a.Notify(shelfConfig, "x/m", &out)
	require.Len(t, out.Messages, 1)
	require.Equal(t, []paxos.HeldRev{{Key: "x/m", Rev: rev}}, out.Messages[0].Body.(paxos.Inventory).Held)
}

// BenchmarkBuildIndex reports the time and the memory of an index for each of a million keys of 18
// bytes.
func BenchmarkBuildIndex(b *testing.B) {
	const keys = 1_000_000
	s := &shelf{a: NewAcceptor(paxos.NodeID{Name: "a"})}
	s.load("x/\x83m\x00\x00\x00\x0cother/", keys)
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	before := heap()
	for b.Loop() {
		s.a.indexes = indexes{hasOmitted: true}
		s.buildIndex()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/keys, "ns/key")
	b.ReportMetric((heap()-before)/float64(s.a.Indexed()), "B/key")
	runtime.KeepAlive(s)
}
