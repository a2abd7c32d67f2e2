package disk

import (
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
