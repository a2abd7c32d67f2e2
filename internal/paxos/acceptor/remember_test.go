package acceptor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

var intentValue = paxos.Value([]byte{paxos.IntentTag})

func ballotAt(counter uint64) paxos.Ballot {
	return paxos.Ballot{Counter: counter, Proposer: paxos.NodeID{Name: "p", Incarnation: 1}}
}

func mutableEntry(counter uint64) *paxos.Entry {
	return &paxos.Entry{Rev: ballotAt(counter), Value: paxos.Value(fmt.Sprint(counter)), Ties: []paxos.Tie{paxos.Mutable},
		Lineage: &paxos.Lineage{Since: ballotAt(1)}}
}

func tombstone(counter uint64) *paxos.Entry {
	return &paxos.Entry{Rev: ballotAt(counter), Tombstone: true}
}

// member is an acceptor that is given what it learns, as in a node. Its methods concern one key.
type member struct {
	*Acceptor
	cfg *paxos.Config
	key paxos.Key
}

func newMember(openRecords int) *member {
	self := paxos.NodeID{Name: "a", Incarnation: 1}
	m := &member{NewAcceptor(self), &paxos.Config{Cluster: 1, Epoch: 1, Size: 1, Seats: []paxos.Seat{{Node: self, Since: 1}}}, "k"}
	m.SetOpenRecords(openRecords)
	return m
}

func (m *member) step(message paxos.Body) (out paxos.Output) {
	m.Step(0, m.cfg, ballotAt(0).Proposer, message, &out)
	for i := range out.Learned {
		out.Learned[i].Remembered = m.Remember(m.cfg, &out.Learned[i])
	}
	return out
}

func (m *member) accept(e *paxos.Entry) { m.step(paxos.Accept{Key: m.key, Ballot: e.Rev, Entry: e}) }

// choose accepts and learns an entry, and returns paxos.Learned.Remembered.
func (m *member) choose(e *paxos.Entry) bool {
	m.accept(e)
	return m.step(paxos.Chosen{Key: m.key, Ballot: e.Rev}).Learned[0].Remembered
}

// learn is Remember for an entry that the local proposer has found.
func (m *member) learn(e *paxos.Entry) bool {
	return m.Remember(m.cfg, &paxos.Learned{Cluster: m.cfg.Cluster, Key: m.key, Entry: e})
}

// openAndPacked runs a test with open records, and with records that are packed at once.
func openAndPacked(t *testing.T, test func(*testing.T, *member)) {
	t.Run("open", func(t *testing.T) { test(t, newMember(100)) })
	t.Run("packed", func(t *testing.T) { test(t, newMember(0)) })
}

func TestOnlyChosenEntryIsRemembered(t *testing.T) {
	openAndPacked(t, func(t *testing.T, m *member) {
		require.False(t, m.learn(mutableEntry(1)), "there is no record")
		e := mutableEntry(2)
		m.accept(e)
		require.Nil(t, m.Remembered(m.key))
		require.False(t, m.learn(mutableEntry(1)))
		require.False(t, m.Remember(m.cfg, &paxos.Learned{Cluster: m.cfg.Cluster + 1, Key: m.key, Entry: e}))
		require.Nil(t, m.Remembered(m.key))
		require.True(t, m.learn(e))
		require.Equal(t, e, m.Remembered(m.key))
		require.True(t, m.learn(tombstone(1)), "a late notification")
		require.Equal(t, e, m.Remembered(m.key))
	})
}

func TestRememberedEntryOutlastsWhatIsNotChosen(t *testing.T) {
	openAndPacked(t, func(t *testing.T, m *member) {
		e, intent := mutableEntry(1), mutableEntry(6)
		intent.Value = intentValue
		copied := paxos.KeyRecord{Key: m.key, Promised: ballotAt(5), Held: paxos.Held{Ballot: ballotAt(5), Entry: mutableEntry(5)}}
		m.choose(e)
		for i, change := range []func(){
			func() { m.step(paxos.Prepare{Key: m.key, Ballot: ballotAt(2)}) },
			func() { m.accept(mutableEntry(3)) },
			func() { m.accept(tombstone(4)) },
			func() {
				m.Merge(1, paxos.SlotState{Slot: paxos.SlotOf(m.key), Records: []paxos.KeyRecord{copied}}, new(paxos.Output))
			},
			func() { m.choose(intent) },
		} {
			change()
			require.Equal(t, e, m.Remembered(m.key), "change %d", i)
		}
		require.True(t, m.choose(mutableEntry(7)))
		require.Equal(t, mutableEntry(7), m.Remembered(m.key))
		require.Equal(t, min(m.maxRecent, 1), m.OpenRecords())
	})
}

func TestLaterEntryEndsRemembering(t *testing.T) {
	tied := &paxos.Entry{Rev: ballotAt(2), Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: "n"}}}
	for name, later := range map[string]func(*member) bool{
		"erasure":         func(m *member) bool { return m.choose(tombstone(2)) },
		"missed erasure":  func(m *member) bool { return m.learn(tombstone(2)) },
		"missed swap":     func(m *member) bool { return m.learn(mutableEntry(2)) },
		"tied entry":      func(m *member) bool { return m.choose(tied) },
		"permanent entry": func(m *member) bool { return m.choose(&paxos.Entry{Rev: ballotAt(2)}) },
		"collection without Chosen": func(m *member) bool {
			m.accept(tombstone(2))
			return m.step(paxos.Collect{Key: m.key, Ballot: ballotAt(2)}).Learned[0].Remembered
		},
	} {
		t.Run(name, func(t *testing.T) {
			openAndPacked(t, func(t *testing.T, m *member) {
				require.True(t, m.choose(mutableEntry(1)))
				require.NotNil(t, m.Remembered(m.key))
				require.False(t, later(m))
				require.Nil(t, m.Remembered(m.key))
			})
		})
	}
}

func TestNewClusterRemembersNothing(t *testing.T) {
	for _, reset := range []func(*Acceptor, *paxos.Output){(*Acceptor).DemoteVotes, (*Acceptor).Wipe} {
		openAndPacked(t, func(t *testing.T, m *member) {
			window := m.maxRecent
			require.True(t, m.choose(mutableEntry(1)))
			reset(m.Acceptor, new(paxos.Output))
			require.Nil(t, m.Remembered(m.key))
			require.Equal(t, window, m.maxRecent)
		})
	}
}

// Neither the disk nor a merge shows which entries were chosen.
func TestLoadedAndMergedEntriesArePackedButNotRemembered(t *testing.T) {
	source, loaded, merged, e := newMember(100), newMember(100), newMember(100), mutableEntry(1)
	source.choose(e)
	for w := range source.Writes {
		loaded.Load(w)
	}
	merged.Merge(1, source.State(paxos.SlotOf(source.key)), new(paxos.Output))
	for _, m := range []*member{loaded, merged} {
		require.Zero(t, m.OpenRecords())
		require.Nil(t, m.Remembered(m.key))
		require.True(t, m.learn(e))
		require.Equal(t, e, m.Remembered(m.key))
		require.Zero(t, m.OpenRecords())
	}
}
