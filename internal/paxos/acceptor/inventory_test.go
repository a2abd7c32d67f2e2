package acceptor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// shelf is an acceptor whose inventory is read.
type shelf struct {
	t *testing.T
	a *Acceptor
	n uint64
	// out is reused, because some tests make very many changes.
	out paxos.Output
}

func newShelf(t *testing.T) *shelf {
	a := NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1})
	a.changes = &changeLog{log: 7}
	return &shelf{t: t, a: a}
}

var shelfConfig = &paxos.Config{Cluster: 1, Epoch: 1, Size: 1, Seats: []paxos.Seat{{Node: paxos.NodeID{Name: "a", Incarnation: 1}, Since: 1}}}

// put makes the acceptor accept a new entry, erase a tombstone.
func (s *shelf) put(key paxos.Key) paxos.Rev   { return s.accept(key, false) }
func (s *shelf) erase(key paxos.Key) paxos.Rev { return s.accept(key, true) }

func (s *shelf) accept(key paxos.Key, tombstone bool) paxos.Rev {
	s.n++
	b := paxos.Ballot{Counter: s.n, Proposer: paxos.NodeID{Name: "a", Incarnation: 1}}
	s.out.Reset()
	s.a.Step(0, shelfConfig, paxos.NodeID{Name: "a", Incarnation: 1}, paxos.Accept{Key: key, Ballot: b, Entry: &paxos.Entry{Rev: b, Tombstone: tombstone}}, &s.out)
	if _, accepted := s.out.Messages[0].Body.(paxos.Accepted); !accepted {
		s.t.Fatalf("the reply to an accept is %+v", s.out.Messages[0].Body)
	}
	return b
}

// read reads from a cursor to the end.
func (s *shelf) read(prefix paxos.Key, c paxos.Cursor, only ...paxos.Key) (held []paxos.HeldRev, next paxos.Cursor, answers int) {
	for {
		ans := s.a.Inventory(paxos.InventoryRequest{Round: 5, Prefix: prefix, Only: only, From: c})
		require.Equal(s.t, c, ans.From)
		require.EqualValues(s.t, 5, ans.Round)
		held, answers = append(held, ans.Held...), answers+1
		require.Less(s.t, answers, 10000)
		if c = ans.Next; ans.End {
			return held, c, answers
		}
	}
}

// A reader gets all keys of its prefix once, and then what changes.
func TestInventoryListsKeysThenChanges(t *testing.T) {
	s := newShelf(t)
	want := map[paxos.Key]paxos.Rev{}
	for i := range 5000 {
		key := paxos.Key(fmt.Sprint("x/", i))
		want[key] = s.put(key)
		s.put(paxos.Key(fmt.Sprint("y/", i)))
	}
	want["x/7"] = s.erase("x/7")
	held, c, answers := s.read("x/", paxos.Cursor{})
	require.Greater(t, answers, 3, "in pages")
	require.Len(t, held, len(want))
	for _, h := range held {
		require.Equal(t, want[h.Key], h.Rev)
		require.Equal(t, h.Key == "x/7", h.Tombstone)
		delete(want, h.Key)
	}
	held, c, answers = s.read("x/", c)
	require.Empty(t, held)
	require.Equal(t, 1, answers, "nothing new costs one answer")

	first, stone := s.put("x/new"), s.erase("x/8")
	s.put("y/new")
	second := s.put("x/new")
	changes := []paxos.HeldRev{{Key: "x/new", Rev: first, Tombstone: false}, {Key: "x/8", Rev: stone, Tombstone: true}, {Key: "x/new", Rev: second, Tombstone: false}}
	held, _, _ = s.read("x/", c)
	require.Equal(t, changes, held)
	held, c, _ = s.read("x/", c, "x/8", "x/9")
	require.Equal(t, changes[1:2], held)

	var out paxos.Output
	s.a.Step(0, shelfConfig, paxos.NodeID{Name: "a", Incarnation: 1}, paxos.Collect{Key: "x/8", Ballot: stone}, &out)
	require.True(t, out.Learned[0].Collected, "a tombstone that is collected was chosen")
	require.Equal(t, stone, out.Learned[0].Entry.Rev)
	held, c, _ = s.read("x/", c)
	require.Equal(t, []paxos.HeldRev{{Key: "x/8"}}, held)

	// Accepting the same entry again is no change, and neither is a promise.
	e := &paxos.Entry{Rev: second}
	s.n++
	again := paxos.Ballot{Counter: s.n, Proposer: paxos.NodeID{Name: "a", Incarnation: 1}}
	s.a.Step(0, shelfConfig, paxos.NodeID{Name: "a", Incarnation: 1}, paxos.Accept{Key: "x/new", Ballot: again, Entry: e}, &out)
	s.a.Step(0, shelfConfig, paxos.NodeID{Name: "a", Incarnation: 1}, paxos.Prepare{Key: "x/new", Ballot: paxos.Ballot{Counter: 1 << 40}}, &out)
	held, _, _ = s.read("x/", c)
	require.Empty(t, held)
}

// A slot with more keys than fit into an answer is read in parts.
func TestInventorySplitsLargeSlot(t *testing.T) {
	parts.Long(t)
	s := newShelf(t)
	for i := range 3000 {
		s.put(inSlot(fmt.Sprint(i, "/"), paxos.Slots-1))
	}
	held, c, answers := s.read("", paxos.Cursor{})
	require.Len(t, held, 3000)
	require.Greater(t, answers, 1)
	require.Equal(t, paxos.Cursor{Log: 7, Seq: 0, Slot: paxos.Slots}, c)
}

// A reader starts again if it is too far behind, or if its cursor is of another sequence.
func TestInventoryRestartsForStaleCursor(t *testing.T) {
	parts.Long(t)
	s := newShelf(t)
	_, c, _ := s.read("", paxos.Cursor{})
	for s.a.changes.first() == c.Seq {
		s.put(paxos.Key(fmt.Sprint(s.a.changes.next % 100)))
		if s.a.changes.next%1000 == 0 {
			s.a.changes.recordRead()
		}
	}
	r := s.a.changes
	held, last, _ := s.read("", paxos.Cursor{Log: c.Log, Seq: r.first(), Slot: paxos.Slots})
	require.Len(t, held, int(r.next-r.first()), "those are remembered")
	require.Equal(t, r.next, last.Seq)
	held, _, _ = s.read("", c)
	require.Len(t, held, 100, "a new list")

	_, c, _ = s.read("", paxos.Cursor{})
	s.a.Wipe(&paxos.Output{})
	s.put("k")
	held, next, _ := s.read("", c)
	require.Len(t, held, 1)
	require.NotEqual(t, c.Log, next.Log)
}

// The change log is discarded once it overflows without a reader.
func TestUnreadChangeLogIsDropped(t *testing.T) {
	s := newShelf(t)
	_, c, _ := s.read("", paxos.Cursor{})
	for i := 0; s.a.changes.enabled; i++ {
		s.put(paxos.Key(fmt.Sprint(i % 100)))
	}
	require.Nil(t, s.a.changes.segments)
	s.put("later")
	require.Nil(t, s.a.changes.segments)
	held, c, _ := s.read("", c)
	require.Len(t, held, 101, "a new list")
	s.put("k")
	held, _, _ = s.read("", c)
	require.Len(t, held, 1)
}

// The change log stays bounded, however long the keys are and however many proposers put them.
func TestChangeLogStaysBoundedWithLongKeys(t *testing.T) {
	s := newShelf(t)
	_, c, _ := s.read("", paxos.Cursor{})
	for i := range 200 {
		s.put(paxos.Key(fmt.Sprint(i, strings.Repeat("x", 100<<10))))
		s.a.changes.recordRead()
	}
	require.LessOrEqual(t, s.a.changes.bytes, maxChangeLogBytes+maxSegmentBytes+200<<10)
	require.False(t, s.a.changes.reaches(c))

	s = newShelf(t)
	s.read("", paxos.Cursor{})
	for i := range 2 * maxLogProposers {
		s.a.changes.add("k", &paxos.Entry{Rev: paxos.Ballot{Counter: 1, Proposer: paxos.NodeID{Name: "restarted", Incarnation: uint64(i)}}})
		s.a.changes.recordRead()
	}
	require.LessOrEqual(t, len(s.a.changes.proposers.all), maxLogProposers+1)
}

// A poll of one key scans none of the changes to other keys, and advances the reader's cursor so
// that they can be dropped.
func TestPollOfUnchangedKeySkipsOtherChanges(t *testing.T) {
	s := newShelf(t)
	_, c, _ := s.read("", paxos.Cursor{})
	ask := func() []paxos.Inventory {
		return s.wait(paxos.InventoryRequest{Prefix: "x/", Only: []paxos.Key{"x/1"}, From: c})
	}
	require.Empty(t, ask())
	for i := range 100 {
		key := paxos.Key(fmt.Sprint("x/other", i))
		s.put(key)
		require.False(t, s.a.RecordChosen(key))
	}
	require.Equal(t, uint64(noChange), s.a.changes.polls.narrow["x/1"][0].since)
	got := ask()
	require.Len(t, got, 1)
	require.Empty(t, got[0].Held)
	require.Equal(t, c.Seq+100, got[0].Next.Seq)
}

// wait asks with the wish to wait for changes, and returns what is answered at once.
func (s *shelf) wait(q paxos.InventoryRequest) (got []paxos.Inventory) {
	var out paxos.Output
	q.MayWait = true
	s.a.Ask(shelfConfig, paxos.NodeID{Name: "d", Incarnation: 1}, true, q, &out)
	for _, m := range out.Messages {
		got = append(got, m.Body.(paxos.Inventory))
	}
	return got
}

// Checks which events end a long poll, and which requests are not kept at all.
func TestEveryLongPollEnds(t *testing.T) {
	s := newShelf(t)
	_, c, _ := s.read("", paxos.Cursor{})
	p := &s.a.changes.polls
	for name, end := range map[string]func(){
		"a question that does not wait": func() {
			s.a.Ask(shelfConfig, paxos.NodeID{Name: "d", Incarnation: 1}, true, paxos.InventoryRequest{Prefix: "x/", From: c}, &paxos.Output{})
		},
		"the end of the connection": func() { s.a.PeerDown(0, "d", &paxos.Output{}) },
		"another epoch":             s.a.DropPolls,
	} {
		for range 2 {
			require.Empty(t, s.wait(paxos.InventoryRequest{Prefix: "x/", Only: []paxos.Key{"x/1", "x/2"}, From: c}), name)
			require.Len(t, p.of["d"], 1, name)
		}
		end()
		require.Empty(t, p.of, name)
		require.Empty(t, p.narrow, name)
		require.Empty(t, p.wide, name)
	}
	atOnce := func(why string, got []paxos.Inventory) {
		t.Helper()
		require.Len(t, got, 1, why)
		require.True(t, got[0].WaitDeclined, why)
	}
	atOnce("it is long", s.wait(paxos.InventoryRequest{Prefix: "x/", Only: []paxos.Key{paxos.Key(strings.Repeat("k", maxPollBytes))}, From: c}))
	for i := range maxPollsPerNode {
		require.Empty(t, s.wait(paxos.InventoryRequest{Prefix: paxos.Key(fmt.Sprint(i)), From: c}))
	}
	atOnce("there are many", s.wait(paxos.InventoryRequest{Prefix: "x/", From: c}))
}
