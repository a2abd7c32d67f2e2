package acceptor

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// count sums the replies for all slots of the bucket "x/", and returns the number of requests too.
func (s *shelf) count(q paxos.CountRequest) (live, requests int) {
	for q.Prefix, q.End = "x/", paxos.Slots; q.From < q.End; requests++ {
		reply := s.a.Count(0, shelfConfig, q)
		for _, part := range reply.Parts {
			live += part.Live
		}
		q.From = reply.End
	}
	return live, requests
}

func TestCountTakesShortStepsAndUsesIndex(t *testing.T) {
	s := newShelf(t)
	s.load("x/a", 2*inventoryScan)
	s.load("x/m", 1000)
	s.load("y/m", 1000)
	s.erase("x/m7")
	q := paxos.CountRequest{Path: pathOf("m")[0]}
	for _, want := range []int{3, 1} {
		live, requests := s.count(q)
		require.Equal(t, 999, live)
		require.Equal(t, want, requests)
		s.buildIndex()
	}
}

func TestCountClassifiesVotes(t *testing.T) {
	rev := paxos.Rev{Counter: 9, Proposer: paxos.NodeID{Name: "b"}}
	q := paxos.CountRequest{Prefix: "x/", End: paxos.Slots, GenerationKey: "generation", Generation: rev, TiedTo: "x/session"}
	for name, test := range map[string]struct {
		tie    paxos.Tie
		value  paxos.Value
		isCopy bool
		kind   paxos.VoteKind
		keys   []paxos.Key
	}{
		"mutable":            {tie: paxos.Mutable, kind: paxos.ClearVote},
		"a copy":             {tie: paxos.Mutable, isCopy: true, kind: paxos.UnclearVote},
		"an intent":          {tie: paxos.Mutable, value: paxos.Value([]byte{paxos.IntentTag}), kind: paxos.UnclearVote},
		"expired":            {tie: paxos.Tie{Kind: paxos.TieTime, Deadline: 5}, kind: paxos.ErasableVote},
		"current generation": {tie: paxos.Tie{Kind: paxos.TieKey, Subject: "generation", Rev: rev}, kind: paxos.ClearVote},
		"other generation":   {tie: paxos.Tie{Kind: paxos.TieKey, Subject: "generation"}, kind: paxos.UnclearVote},
		"of a session":       {tie: paxos.Tie{Kind: paxos.TieKey, Subject: "x/session1"}, kind: paxos.ClearVote, keys: []paxos.Key{"x/k"}},
	} {
		a := newShelf(t).a
		e := &paxos.Entry{Rev: rev, Value: test.value, Ties: []paxos.Tie{test.tie}}
		held := paxos.Held{Ballot: rev, Entry: e, Epoch: shelfConfig.Epoch, Own: !test.isCopy}
		a.Load(paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: "x/k", Promised: rev, Held: held}})
		reply := a.Count(10, shelfConfig, q)
		require.Equal(t, test.kind, reply.Parts[0].Kind, name)
		require.Equal(t, test.keys, reply.Keys, name)
	}
}

func TestCountEndsBeforeSlotWhoseKeysDoNotFit(t *testing.T) {
	s, key := newShelf(t), paxos.Key("x/"+strings.Repeat("k", maxCountedKeyBytes))
	s.put(key)
	q := paxos.CountRequest{Prefix: "x/", End: paxos.Slots, Listed: []int{paxos.PartOf(uint32(paxos.Hash(key)))}}
	require.Equal(t, paxos.Counted{End: paxos.SlotOf(key)}, s.a.Count(0, shelfConfig, q))
}

// BenchmarkCount reports the time that a member takes for each of a million text keys.
func BenchmarkCount(b *testing.B) {
	const keys = 1_000_000
	s := &shelf{a: NewAcceptor(paxos.NodeID{Name: "a"})}
	s.load("x/\x83m\x00\x00\x00\x0cother/", keys)
	for b.Loop() {
		live, _ := s.count(paxos.CountRequest{Path: "<other/", OnlyText: true})
		require.Equal(b, keys, live)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/keys, "ns/key")
}
