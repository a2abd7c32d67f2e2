package salvage

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// damage is what a test takes from the directory of a node.
type damage struct {
	// hasLostState leaves the records as they are.
	hasLostState bool
	// records are unreadable, and the entries of values are lost.
	records, values []paxos.Key
}

func (n node) withLostState() node {
	n.damage.hasLostState = true
	return n
}

func (n node) withoutRecord(key paxos.Key) node {
	n.damage.records = append(n.damage.records, key)
	return n
}

func (n node) withoutValue(key paxos.Key) node {
	n.damage.values = append(n.damage.values, key)
	return n
}

// damagedReader reports damage as a disk.Reader does.
type damagedReader struct {
	reader
	damage
}

func (r damagedReader) LostState() error {
	if r.hasLostState {
		return errors.New("a sector is zero")
	}
	return nil
}

func (r damagedReader) DamagedKeys() []paxos.Key { return slices.Concat(r.records, r.values) }

func (r damagedReader) Record(key paxos.Key) (paxos.KeyRecord, error) {
	if slices.Contains(r.records, key) {
		return paxos.KeyRecord{}, disk.ErrDamaged
	}
	record, err := r.reader.Record(key)
	if slices.Contains(r.values, key) {
		record.Held.Entry = record.Held.Entry.AsLost()
	}
	return record, err
}

var (
	aOld, bOld, cOld       = in(three, "a", old), in(three, "b", old), in(three, "c", old)
	aNewer, bNewer, cNewer = in(three, "a", newer), in(three, "b", newer), in(three, "c", newer)
)

func TestLostValues(t *testing.T) {
	aLost, bLost := aNewer.withoutValue(key), bNewer.withoutValue(key)
	swap := provisional(key, *newer.Record.Held.Entry)
	stateCases{
		"from a member":            {[]node{aLost, bNewer}, "new", ""},
		"from a standby":           {[]node{aLost, bLost, in(three, "standby", newer)}, "new", ""},
		"from a damaged directory": {[]node{aLost, bLost, cNewer.withLostState()}, "new", ""},
		"from a provisional vote":  {[]node{aLost, in(three, "b", old, swap)}, "new", ""},
		"only an older value":      {[]node{aLost, bLost, cOld}, "", lostValue},
		"possibly chosen":          {[]node{aLost, bOld}, "", lostValue},
		"never chosen":             {[]node{aLost, bOld, cOld}, "old", ""},
		"both values lost":         {[]node{aLost, bOld.withoutValue(key), cOld.withoutValue(key)}, "", lostValue},
		"no proof by lost state":   {[]node{aLost, bOld, cOld.withLostState()}, "", lostValue},
		"replaced":                 {[]node{aOld.withoutValue(key), bNewer}, "new", ""},
	}.run(t)
}

func TestUnreadableRecords(t *testing.T) {
	a, b := aNewer.withoutRecord(key), bNewer.withoutRecord(key)
	stateCases{
		"two other members":       {[]node{a, bNewer, cOld}, "new", ""},
		"provably absent":         {[]node{a, in(three, "b"), in(three, "c")}, "", ""},
		"one other member":        {[]node{a, cOld}, "old", maybeOutdated},
		"two damaged records":     {[]node{a, b, cOld}, "old", maybeOutdated},
		"from a standby":          {[]node{a, b, in(three, "standby", old)}, "old", maybeOutdated},
		"not absent":              {[]node{a, in(three, "c")}, "", lostRecord},
		"only directory":          {[]node{a}, "", lostRecord},
		"after a tombstone":       {[]node{a, in(three, "c", tombstone(key, 15))}, "", maybeRewritten},
		"others with lost state":  {[]node{a, bNewer.withLostState(), cNewer.withLostState()}, "new", ""},
		"in an unneeded standby":  {[]node{aOld, bOld, in(three, "standby", newer).withoutRecord(key)}, "old", ""},
		"no proof of its absence": {[]node{in(replaced, "c", old).done(1), in(replaced, "d", collected(key, 20)).done(2).withoutRecord(key)}, "old", maybeOutdated},
	}.run(t)
}

func TestLostState(t *testing.T) {
	a, b, c := aOld.withLostState(), bOld.withLostState(), cOld.withLostState()
	later := collected(key, 20)
	stateCases{
		"agreement":          {[]node{a, b, c}, "old", ""},
		"lost twice":         {[]node{a, in(three, "b").withLostState(), in(three, "c").withLostState()}, "old", maybeOutdated},
		"lost once":          {[]node{a, b, in(three, "c").withLostState()}, "old", ""},
		"revived twice":      {[]node{a, b, in(three, "c", later).withLostState()}, "old", maybeDeleted},
		"collected or lost":  {[]node{in(three, "a", tombstone(key, 15)), in(three, "b").withLostState()}, "", ""},
		"outdated":           {[]node{a, b, cNewer.withLostState()}, "new", ""},
		"provably revived":   {[]node{a, in(three, "b", later), in(three, "c", later)}, "", ""},
		"possibly revived":   {[]node{a, in(three, "b", later)}, "old", maybeDeleted},
		"slot lost too":      {[]node{in(three, "a", old, later).withLostState(), b, in(three, "c").withLostState()}, "old", maybeDeleted},
		"not absent":         {[]node{aOld, in(three, "b", later).withLostState()}, "old", maybeOutdated},
		"lost after a merge": {[]node{in(replaced, "c", old).done(1), in(replaced, "d", later).done(2).withLostState()}, "old", maybeOutdated},
		"lost member state":  {[]node{node{name: "a", writes: []paxos.Write{old}}.withLostState(), in(replaced, "d", later).done(2)}, "old", maybeDeleted},
	}.run(t)
}

func TestDamagedGenerations(t *testing.T) {
	generation := keyOf("", bucket.OwnKey("generation", "B"))
	tied := live(key, 10, "old", paxos.Tie{Kind: paxos.TieKey, Subject: string(generation), Rev: rev(5)})
	current, ended := live(generation, 5, "true"), tombstone(generation, 20)
	a := in(three, "a", tied, current).withoutRecord(generation)
	stateCases{
		"not absent":              {[]node{a, in(three, "b")}, "old", maybeEmptied},
		"possibly ended":          {[]node{a, in(three, "b", current)}, "old", maybeEmptied},
		"current":                 {[]node{a, in(three, "b", current), in(three, "c")}, "old", ""},
		"ended":                   {[]node{a, in(three, "b", ended)}, "", ""},
		"needs no value":          {[]node{in(three, "a", tied, current).withoutValue(generation), in(three, "b")}, "old", ""},
		"lost value, but emptied": {[]node{in(three, "a", tied, ended).withoutValue(key), in(three, "b")}, "", ""},
		"emptied, then written":   {[]node{in(three, "a", tied, ended), in(three, "b", newer).withoutRecord(key)}, "", maybeRewritten},
	}.run(t)
}

func TestDamagedTransactions(t *testing.T) {
	a, b := in(three, "a", intent, commit), in(three, "b", intent)
	stateCases{
		"unreadable record":  {[]node{a.withoutRecord(recordKey), b}, "old", maybeCommitted},
		"lost record":        {[]node{a.withoutValue(recordKey), b}, "old", maybeCommitted},
		"record elsewhere":   {[]node{a.withoutValue(recordKey), in(three, "b", commit)}, "new", ""},
		"provably undecided": {[]node{a.withoutRecord(recordKey), b, in(three, "c")}, "old", ""},
		"lost intent":        {[]node{a.withoutValue(key), in(three, "b", live(key, 3, "old"))}, "", lostValue},
		"intent elsewhere":   {[]node{a.withoutValue(key), b}, "new", ""},
	}.run(t)
}

func TestDamagedKind(t *testing.T) {
	kind := keyOf("", bucket.OwnKey(bucket.Emptiable, "B"))
	s, err := openNodes(t, in(three, "a", live(kind, 5, "true")).withoutRecord(kind))
	require.NoError(t, err)
	buckets, err := s.Buckets(t.Context())
	require.NoError(t, err)
	require.True(t, buckets["B"].IsKindDamaged)
}

func TestVerdictAfterDamage(t *testing.T) {
	t.Parallel()
	const garbled = "\x01B\xff"
	for name, c := range map[string]struct {
		nodes      []node
		named      int
		verdict    string
		lacksNames bool
	}{
		"two whole members": {[]node{aOld.withLostState(), bOld, cOld}, 0, "no acknowledged write is missing", false},
		"named keys":        {[]node{aOld.withoutRecord(key), bOld}, 1, "only for the keys that are named", false},
		"one whole member":  {[]node{aOld.withLostState(), bOld}, 0, "too many have lost records", false},
		"garbled key":       {[]node{aOld.withoutRecord(garbled), bOld}, 0, "too many have lost records", false},
		"only directory":    {[]node{aOld.withLostState()}, 0, "1 of the 3", true},
	} {
		s, err := openNodes(t, c.nodes...)
		require.NoError(t, err)
		require.Contains(t, s.Verdict(c.named)[0], c.verdict, name)
		require.Equal(t, c.lacksNames, s.MayLackUnnamedKeys(), name)
	}
}
