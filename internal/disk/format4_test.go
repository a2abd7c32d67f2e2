package disk

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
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

// The three nodes of release 0.3 that wrote this fixture swapped, renewed and deleted keys, and
// were then killed. So their last writes are only in the journals.
func TestFormat4KeepsLineagesAndMarks(t *testing.T) {
	dir := unpack(t, formatLineages)
	for _, node := range []string{"node1@127.0.0.1", "node2@127.0.0.1", "node3@127.0.0.1"} {
		s, err := Open(filepath.Join(dir, node), node, 1)
		require.NoError(t, err)
		defer s.Close()
		require.EqualValues(t, formatLineages, s.(*disk).format)
		require.NotZero(t, s.Marks())
		require.Len(t, s.Runs(), 1)

		entries, values := map[string]*paxos.Entry{}, map[string]string{}
		for _, w := range state(replica(t, s))[1:] {
			e := w.Record.Held.Entry
			encoded, inBucket := strings.CutPrefix(string(w.Record.Key), "\x07PaxosKV")
			if !e.Live() || !inBucket {
				continue
			}
			key, err := term.Decode([]byte(encoded))
			require.NoError(t, err)
			value, err := term.Decode([]byte(e.Value))
			require.NoError(t, err)
			entries[term.Format(key)], values[term.Format(key)] = e, term.Format(value)
		}
		require.Equal(t, map[string]string{
			"config": "{v,1}", "tied": "v", "swapped": "3", "renewed": "v", "last": `"before the kill"`,
		}, values, node)
		for _, key := range []string{"swapped", "renewed", "last"} {
			require.NotNil(t, entries[key].Lineage, key)
			require.True(t, entries[key].Lineage.Since.Less(entries[key].Rev), key)
		}
		require.Equal(t, time.Date(2101, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), entries["renewed"].Ties[0].Deadline)
	}
}
