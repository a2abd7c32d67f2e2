package acceptor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestCopiesDoNotDisplaceRecentRecords(t *testing.T) {
	const window = 10
	m := newMember(window)
	m.choose(mutableEntry(1))
	for i := range 10 * window {
		m.StoreProven(paxos.Key(fmt.Sprint("copy/", i)), ballotAt(1), mutableEntry(1), new(paxos.Output))
	}
	require.Equal(t, 1, m.OpenRecords())
}

// A disk yields all votes before the promises, each of which opens the record of its key.
func TestLoadedPromisesLeaveRecordsPacked(t *testing.T) {
	const keys = 100
	a := NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1})
	for i := range keys {
		held := paxos.Held{Ballot: ballotAt(1), Entry: &paxos.Entry{Rev: ballotAt(1), Value: "v"}}
		a.Load(paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: paxos.Key(fmt.Sprint(i)), Promised: held.Ballot, Held: held}})
	}
	for i := range keys + 1 {
		a.Load(paxos.Write{Kind: paxos.WritePromise, Record: paxos.KeyRecord{Key: paxos.Key(fmt.Sprint(i)), Promised: ballotAt(2)}})
	}
	require.Equal(t, 1, a.OpenRecords(), "only the promise without a vote")
	for w := range a.Writes {
		if w.Record.Key != "" {
			require.Equal(t, ballotAt(2), w.Record.Promised)
		}
	}
}
