package disk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A node can be downgraded until it has stored a swapped entry.
func TestFormat4BeginsWithFirstLineage(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, 1)
	reopen := func() *disk {
		require.NoError(t, s.Close())
		s = open(t, dir, 1)
		return s.(*disk)
	}
	mutable, swapped := record("k", 1, 10), record("k", 2, 10)
	mutable.Record.Held.Entry.Ties = []paxos.Tie{paxos.Mutable}
	require.NoError(t, s.Append([]paxos.Write{mutable}))
	require.EqualValues(t, format, reopen().format)

	first := mutable.Record.Held.Ballot
	swapped.Record.Held.Entry.Prev, swapped.Record.Held.Entry.Ties = first, []paxos.Tie{paxos.Mutable}
	swapped.Record.Held.Entry.Lineage = &paxos.Lineage{Since: first, Ancestors: []paxos.Rev{first}}
	require.NoError(t, s.Append([]paxos.Write{record("journaled", 1, 10)}))
	require.NoError(t, s.Append([]paxos.Write{swapped}))
	require.EqualValues(t, formatLineages, reopen().format)
	loaded := replica(t, s).Acceptor
	require.Equal(t, swapped.Record.Held.Entry.Lineage, loaded.Entry("k").Lineage)
	require.NotNil(t, loaded.Entry("journaled"))
	require.EqualValues(t, formatLineages, reopen().format)
}
