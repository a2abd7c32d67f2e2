package disk

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func provisionalVote(key string, counter uint64, ties ...paxos.Tie) paxos.Write {
	e := record(key, counter, 10).Record.Held.Entry
	e.Ties = ties
	return paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: paxos.Key(key), Provisional: &paxos.ProvisionalVote{Entry: e, Need: 2}}}
}

// A node can be downgraded until it has stored a provisional vote.
func TestFormat5BeginsWithFirstProvisionalVote(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, 1)
	reopen := func() *disk {
		require.NoError(t, s.Close())
		s = open(t, dir, 1)
		return s.(*disk)
	}
	require.NoError(t, s.Append([]paxos.Write{record("k", 1, 10)}))
	require.EqualValues(t, format, reopen().format)

	long := strings.Repeat("k", maxInlineKeyBytes+1)
	votes := []paxos.Write{provisionalVote("k", 2), provisionalVote(long, 3)}
	for _, w := range votes {
		require.NoError(t, s.Append([]paxos.Write{w}))
	}
	require.EqualValues(t, formatProvisional, reopen().format)
	require.Subset(t, state(replica(t, s)), append(votes, record("k", 1, 10)))

	removal := paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: "k"}}
	require.NoError(t, s.Append([]paxos.Write{record("k", 2, 10), removal}))
	require.EqualValues(t, formatProvisional, reopen().format)
	require.Equal(t, 1, replica(t, s).Acceptor.ProvisionalVotes())
}

func TestRenameExpiresTiesOfProvisionalVotes(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, "a@1", 100)
	require.NoError(t, err)
	outside := provisionalVote("outside", 3, paxos.Tie{Kind: paxos.TieNode, Node: "app@1", Creation: 4})
	require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteMember, Member: clusterOf("a@1")}, outside,
		provisionalVote("renamed", 3, paxos.Tie{Kind: paxos.TieNode, Node: "b@1", Creation: 4})}))
	require.NoError(t, s.Close())
	_, err = Rename(dir, moved)
	require.NoError(t, err)
	_, got := reopened(t, dir, "z@2")
	require.Subset(t, got, []paxos.Write{outside, provisionalVote("renamed", 3, paxos.Tie{Kind: paxos.TieTime, Deadline: 1})})
}

// The five nodes of release 0.4 that wrote this fixture were killed during concurrent puts.
func TestFormat5KeepsProvisionalVotes(t *testing.T) {
	dirs, err := filepath.Glob(filepath.Join(unpack(t, formatProvisional), "*"))
	require.NoError(t, err)
	require.Len(t, dirs, 5)
	votes := 0
	for _, dir := range dirs {
		s, err := Open(dir, filepath.Base(dir), 1)
		require.NoError(t, err)
		defer s.Close()
		require.EqualValues(t, formatProvisional, s.(*disk).format)
		require.NotZero(t, s.Marks())
		require.False(t, s.HadIntents())
		votes += replica(t, s).Acceptor.ProvisionalVotes()
	}
	require.Equal(t, 12, votes)
}
