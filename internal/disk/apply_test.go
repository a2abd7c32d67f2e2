package disk

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// votes returns a vote for each of some keys, in the order of the tree.
func votes(count, length int) (ws []paxos.Write) {
	for i := range count {
		w := record(fmt.Sprintf("%05d", i), 1, length)
		w.Record.Held.Own = true
		ws = append(ws, w)
	}
	return ws
}

// drops returns the writes that delete the first of every step records.
func drops(records []paxos.Write, step int) (ws []paxos.Write) {
	for part := range slices.Chunk(records, step) {
		ws = append(ws, paxos.Write{Kind: paxos.WriteDrop, Record: paxos.KeyRecord{Key: part[0].Record.Key}})
	}
	return ws
}

func loaded(t *testing.T, s Store) (ws []paxos.Write) {
	t.Helper()
	require.NoError(t, s.Load(func(w paxos.Write) { ws = append(ws, w) }))
	return ws
}

// In one transaction, each of these would need a second copy of all leaves, on disk and in memory.
func TestRewriteOfAllLeavesNeedsFewPages(t *testing.T) {
	all := votes(1000, 1500)
	var promises []paxos.Write
	for _, w := range drops(all, 2) {
		w.Kind = paxos.WritePromise
		promises = append(promises, w)
	}
	for name, ws := range map[string][]paxos.Write{
		"demotion":           {{Kind: paxos.WriteDemoteVotes}},
		"scattered deletes":  drops(all, 3),
		"scattered promises": promises,
	} {
		t.Run(name, func(t *testing.T) {
			s, model := openSmall(t, memoryDir(t), 1, 24).(*disk), newModel()
			appendBoth(t, s, model, all)
			before := s.currentUsage().end
			appendBoth(t, s, model, ws)
			require.NoError(t, s.flush())
			require.Less(t, s.currentUsage().end, before*5/4)
			require.Equal(t, state(model), state(replica(t, s)))
		})
	}
}

func TestRenameEndsMoreTiesThanFitTransaction(t *testing.T) {
	dir, all := memoryDir(t), votes(300, 1500)
	for _, w := range all {
		w.Record.Held.Entry.Ties = []paxos.Tie{{Kind: paxos.TieNode, Node: nodeA}}
	}
	s := openSmall(t, dir, 1, 8)
	require.NoError(t, s.Append(all))
	require.NoError(t, s.Close())
	_, err := Rename(dir, Names{New: map[string]string{nodeA: nodeA}})
	require.NoError(t, err)
	for _, w := range all {
		w.Record.Held.Entry.Ties = []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1}}
	}
	require.Equal(t, all, loaded(t, open(t, dir, 1)))
}

func TestAscendingKeysFillPagesDensely(t *testing.T) {
	s, all := openSmall(t, memoryDir(t), 1, 256).(*disk), votes(4000, 100)
	for batch := range slices.Chunk(all, 100) {
		require.NoError(t, s.Append(batch))
	}
	require.NoError(t, s.flush())
	cs, _, err := changesOf(all)
	require.NoError(t, err)
	size, _ := measure(cs)
	require.Less(t, s.Space().Used, size*3/2)
}
