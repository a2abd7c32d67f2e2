package salvage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

var (
	key   = keyOf("B", "key")
	old   = live(key, 10, "old")
	newer = live(key, 20, "new")
)

// stateCases have the expected state of key. An empty value means no entry.
type stateCases map[string]struct {
	nodes []node
	value paxos.Value
	doubt Doubt
}

func (cases stateCases) run(t *testing.T) {
	t.Parallel()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s, err := openNodes(t, c.nodes...)
			require.NoError(t, err)
			value, doubt := listedState(t, s)
			require.Equal(t, c.value, value)
			require.Equal(t, c.doubt, doubt)
		})
	}
}

// listedState returns the state of key. The value is repeated if the key is.
func listedState(t *testing.T, s *Survivors) (value paxos.Value, doubt Doubt) {
	buckets, err := s.Buckets(t.Context())
	require.NoError(t, err)
	b := buckets["B"]
	if b == nil {
		return "", ""
	}
	require.NoError(t, b.EachKey(t.Context(), func(canonical term.Raw) error {
		state, err := b.Get(canonical)
		if state.Key == key && state.Entry != nil {
			value += state.Entry.Value
		}
		doubt += state.Doubt
		return err
	}))
	return value, doubt
}

func TestHighestBallotWins(t *testing.T) {
	reaccepted := vote(key, 30, *old.Record.Held.Entry)
	stateCases{
		"missed key":      {[]node{in(five, "a", collected(key, 20)), in(five, "b", old)}, "old", ""},
		"tombstone":       {[]node{in(five, "a", tombstone(key, 20)), in(five, "b", old)}, "", ""},
		"lower rev":       {[]node{in(five, "a", newer), in(five, "b", reaccepted)}, "old", ""},
		"standby's write": {[]node{in(three, "a", old), in(three, "standby", newer)}, "new", ""},
	}.run(t)
}

func TestProvisionalVotes(t *testing.T) {
	swap := provisional(key, paxos.Entry{Rev: rev(20), Prev: rev(10), Value: "new"})
	put := provisional(key, paxos.Entry{Rev: rev(20), Value: "new"})
	stateCases{
		"enough":            {[]node{in(five, "a", old, swap), in(five, "b", swap)}, "new", ""},
		"provably too few":  {[]node{in(five, "a", old, swap), in(five, "b"), in(five, "c")}, "old", ""},
		"possibly enough":   {[]node{in(five, "a", old, swap)}, "new", maybeUnchosen},
		"outdated proposer": {[]node{in(five, "a", put), in(five, "b", old)}, "old", ""},
	}.run(t)
}

func TestKeyThatNoMemberHas(t *testing.T) {
	later, earlier := collected(key, 20), collected(key, 5)
	former, standby := in(replaced, "c", old).done(1), in(replaced, "standby", fetched(old))
	stateCases{
		"only source":           {[]node{standby}, "old", ""},
		"complete members":      {[]node{standby, in(replaced, "a"), in(replaced, "b")}, "", ""},
		"not collected":         {[]node{former, in(replaced, "a", earlier)}, "old", ""},
		"missed or collected":   {[]node{former, in(replaced, "a", later)}, "old", maybeDeleted},
		"merged, and collected": {[]node{former, in(replaced, "d", later).done(2)}, "", ""},
		"replaced while down":   {[]node{in(three, "c", old), in(replaced, "d", later).done(2)}, "", ""},
		"unfinished merge":      {[]node{former, in(replaced, "d", later)}, "old", maybeDeleted},
		"copied after a merge":  {[]node{standby, in(replaced, "d", later).done(2)}, "old", maybeDeleted},
		"unmerged member":       {[]node{in(replaced, "d", old), in(replaced, "a", later)}, "old", maybeDeleted},
	}.run(t)
}

func TestGenerations(t *testing.T) {
	generation := keyOf("", bucket.OwnKey("generation", "B"))
	tie := func(at uint64) paxos.Tie {
		return paxos.Tie{Kind: paxos.TieKey, Subject: string(generation), Rev: rev(at)}
	}
	tied, current := live(key, 10, "old", tie(5)), live(generation, 5, "true")
	stateCases{
		"current":             {[]node{in(three, "a", tied), in(three, "b", current)}, "old", ""},
		"collected":           {[]node{in(three, "a", tied), in(three, "b")}, "", ""},
		"released":            {[]node{in(three, "a", tied, tombstone(generation, 20))}, "", ""},
		"missed start":        {[]node{in(three, "a", tied, tombstone(generation, 3))}, "old", ""},
		"missed end":          {[]node{in(three, "a", tied, current, live(keyOf("B", "other"), 30, "new", tie(25)))}, "", ""},
		"missed or collected": {[]node{in(three, "a", tied, collected(generation, 20))}, "old", maybeEmptied},
	}.run(t)
}

// In disk format 6: an intent whose record is at rev(5), and the commit of that record.
var (
	recordKey = keyOf("", "record")
	intent    = live(key, 10, "\xfei\x00"+field(recordKey)+"\x05\x01a\x01\x03old\x03new", paxos.Mutable)
	commit    = vote(recordKey, 20, paxos.Entry{Rev: rev(20), Prev: rev(5), Value: "\xfer" + field(key)})
)

func field(k paxos.Key) paxos.Value { return paxos.Value(string(rune(len(k))) + string(k)) }

func TestIntents(t *testing.T) {
	stateCases{
		"committed":       {[]node{in(five, "a", intent), in(five, "b", commit)}, "new", ""},
		"undecidable":     {[]node{in(three, "a", intent)}, "old", maybeCommitted},
		"never committed": {[]node{in(three, "a", intent), in(three, "b")}, "old", ""},
	}.run(t)
}
