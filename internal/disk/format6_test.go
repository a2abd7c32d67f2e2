package disk

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestFormat6BeginsWithFirstIntent(t *testing.T) {
	vote, provisional := record("k", 2, 10), provisionalVote("k", 2)
	vote.Record.Held.Entry.Value = paxos.Value([]byte{paxos.IntentTag})
	provisional.Record.Provisional.Entry.Value = paxos.Value([]byte{paxos.IntentTag})
	for _, intent := range []paxos.Write{vote, provisional} {
		dir := t.TempDir()
		s := open(t, dir, 1)
		require.NoError(t, s.Append([]paxos.Write{record("k", 1, 10)}))
		require.False(t, s.HadIntents())
		require.NoError(t, s.Append([]paxos.Write{provisionalVote("other", 1), intent}))
		require.NoError(t, s.Close())
		s = open(t, dir, 1)
		require.EqualValues(t, formatIntents, s.(*disk).format)
		require.True(t, s.HadIntents())
	}
}

// The three nodes of release 0.4 that wrote this fixture were killed during concurrent
// transactions. tests/releases starts a cluster from it.
func TestFormat6KeepsIntents(t *testing.T) {
	dirs, err := filepath.Glob(filepath.Join(unpack(t, formatIntents), "*"))
	require.NoError(t, err)
	require.Len(t, dirs, 3)
	intents := 0
	for _, dir := range dirs {
		s, err := Open(dir, filepath.Base(dir), 1)
		require.NoError(t, err)
		defer s.Close()
		require.EqualValues(t, formatIntents, s.(*disk).format)
		require.NotZero(t, s.Marks())
		require.Nil(t, s.Capabilities())
		require.True(t, s.HadIntents())
		for _, w := range state(replica(t, s)) {
			if w.Record.HasIntent() {
				intents++
			}
		}
	}
	require.Equal(t, 18, intents)
}
