package disk

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

const nodeA = "a@127.0.0.1"

// open starts a store.
func open(t *testing.T, dir string, draw uint64) *disk {
	t.Helper()
	return openSmall(t, dir, draw, 0)
}

// openSmall is open with segments of a given length.
func openSmall(t *testing.T, dir string, draw uint64, segmentBytes int64) *disk {
	t.Helper()
	return openWithOptions(t, dir, draw, options{fs: vfs.OS{}, segmentBytes: segmentBytes})
}

func openWithOptions(t *testing.T, dir string, draw uint64, o options) *disk {
	t.Helper()
	require.NoError(t, makeDirectory(dir))
	s, err := openWith(dir, nodeA, draw, o)
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	loaded(t, s)
	return s
}

// drawWrites draws a batch over a few keys and slots, and varies everything that may
// change.
func drawWrites(r *rand.Rand) []paxos.Write {
	ballot := func() paxos.Ballot {
		return paxos.Ballot{Counter: 1 + r.Uint64N(99), Proposer: paxos.NodeID{Name: fmt.Sprint("n", r.IntN(3)), Incarnation: 5}}
	}
	var ws []paxos.Write
	for range r.IntN(8) {
		w := paxos.Write{Kind: paxos.WriteKind(1 + r.IntN(7))}
		if w.Kind >= paxos.WriteDemoteVotes && w.Kind <= paxos.WriteWipe && r.IntN(8) > 0 {
			w.Kind = paxos.WriteRecord
		}
		w.Record.Key = paxos.Key(strings.Repeat(fmt.Sprintf("key%d-", r.IntN(40)), 1+r.IntN(2)*200))
		w.Record.Promised = ballot()
		switch w.Kind {
		case paxos.WriteRecord:
			if r.IntN(5) > 0 {
				w.Record.Held = paxos.Held{Ballot: ballot(), Epoch: 3, Own: r.IntN(2) == 0,
					Entry: &paxos.Entry{Rev: ballot(), Value: paxos.Value(strings.Repeat("v", r.IntN(300)))}}
				if r.IntN(2) == 0 || w.Record.Promised.Less(w.Record.Held.Ballot) {
					w.Record.Promised = w.Record.Held.Ballot
				}
			}
		case paxos.WriteSlot:
			w.Slot = &paxos.SlotState{Slot: r.IntN(paxos.Slots), Floor: ballot(), Collected: ballot()}
		case paxos.WriteMember:
			w.Member = &paxos.MemberState{Config: &paxos.Config{Cluster: 7, Epoch: paxos.Epoch(r.IntN(9)), Size: 3},
				Done: 2, Next: paxos.ConfigAcceptor{Promised: ballot()}}
		}
		ws = append(ws, w)
	}
	return ws
}

// replica loads what a store holds.
func replica(t *testing.T, s Store) *machine.Replica {
	t.Helper()
	r, err := load(s)
	require.NoError(t, err)
	return r
}

func load(s Store) (*machine.Replica, error) {
	r := newModel()
	return r, s.Load(r.Load)
}

func state(r *machine.Replica) []paxos.Write { return slices.Collect(r.State) }

func record(key string, counter uint64, length int) paxos.Write {
	b := paxos.Ballot{Counter: counter, Proposer: paxos.NodeID{Name: "n", Incarnation: 1}}
	return paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: paxos.Key(key), Promised: b,
		Held: paxos.Held{Ballot: b, Entry: &paxos.Entry{Rev: b, Value: paxos.Value(strings.Repeat("v", length))}}}}
}

// memoryDir is a directory in memory, if the system has one, for tests that write
// files very often.
func memoryDir(t *testing.T) string {
	shm, err := os.MkdirTemp("/dev/shm", "paxoskv")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(shm) })
	return shm
}

// votes returns a vote for each of some keys.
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

func newModel() *machine.Replica {
	return machine.NewReplica(paxos.NodeID{Name: nodeA, Incarnation: 1}, 1, 3, 1, paxos.DefaultTiming)
}

// appendBoth writes a batch to the store and to the model of what it should hold.
func appendBoth(t *testing.T, s Store, model *machine.Replica, ws []paxos.Write) {
	t.Helper()
	require.NoError(t, s.Append(ws))
	for _, w := range ws {
		model.Load(w)
	}
}
