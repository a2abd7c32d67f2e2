package codec_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Lists of very small elements take many times the memory of their frame. A list that no
// honest node sends is refused before that memory is allocated.
func TestListsAreBounded(t *testing.T) {
	const count = 3 << 20
	from, to := paxos.NodeID{Name: "a@h", Incarnation: 1}, paxos.NodeID{Name: "b@h", Incarnation: 1}
	for name, body := range map[string]paxos.Body{
		"keys":       paxos.InventoryRequest{Only: make([]paxos.Key, 2*count)},
		"revs":       paxos.Inventory{Held: make([]paxos.HeldRev, count/2)},
		"identities": paxos.ConfigChosen{Config: &paxos.Config{Reset: paxos.Reset{Sources: make([]paxos.NodeID, count)}}},
		"records":    paxos.MergeState{States: []paxos.SlotState{{Records: make([]paxos.KeyRecord, count/4)}}},
	} {
		t.Run(name, func(t *testing.T) {
			frame, err := codec.AppendFrame(nil, from, to, []paxos.Envelope{{From: from, To: to, Body: body}})
			require.NoError(t, err)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			var d codec.Decoder
			_, _, _, err = d.Decode(frame)
			runtime.ReadMemStats(&after)
			require.ErrorIs(t, err, codec.ErrTooLarge)
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(1<<20))
		})
	}
}

// Most records of a merge are packed by whoever merges them, so their texts are read into common
// pieces of memory. One that is kept as it is does not keep those of others.
func TestKeptRecordDoesNotPinArena(t *testing.T) {
	const count, kept = 8000, 1000
	from, to := paxos.NodeID{Name: "a@h", Incarnation: 1}, paxos.NodeID{Name: "b@h", Incarnation: 1}
	state := paxos.SlotState{Records: make([]paxos.KeyRecord, count)}
	for i := range state.Records {
		e := &paxos.Entry{Value: paxos.Value(make([]byte, 500))}
		if i%(count/kept) == 0 {
			e = &paxos.Entry{Tombstone: true}
		}
		state.Records[i] = paxos.KeyRecord{Key: paxos.Key(fmt.Sprint("key", i)), Held: paxos.Held{Entry: e}}
	}
	frame, err := codec.AppendFrame(nil, from, to, []paxos.Envelope{{From: from, To: to,
		Body: paxos.MergeState{States: []paxos.SlotState{state}}}})
	require.NoError(t, err)
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	var keys []paxos.Key
	func() {
		var d codec.Decoder
		_, _, envs, err := d.Decode(frame)
		require.NoError(t, err)
		for _, r := range envs[0].Body.(paxos.MergeState).States[0].Records {
			if r.Held.Entry.Tombstone {
				keys = append(keys, r.Key)
			}
		}
	}()
	runtime.GC()
	runtime.ReadMemStats(&after)
	require.Len(t, keys, kept)
	require.Less(t, int64(after.HeapAlloc)-int64(before.HeapAlloc), int64(200*kept))
	runtime.KeepAlive(frame)
	runtime.KeepAlive(state)
}
