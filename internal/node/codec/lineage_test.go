package codec_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// swappedEntry returns an entry with a lineage.
func swappedEntry() *paxos.Entry {
	rev := func(n uint64, by paxos.NodeID) paxos.Rev { return paxos.Rev{Counter: n, Proposer: by} }
	return &paxos.Entry{Rev: rev(9, alice), Prev: rev(7, bob), Value: "value", Ties: []paxos.Tie{paxos.Mutable},
		Lineage: &paxos.Lineage{Since: rev(3, bob), Ancestors: []paxos.Rev{rev(7, bob), rev(5, alice)}, Horizon: rev(2, alice)}}
}

// Every message that can carry a lineage needs the capability, and its format is pinned.
func TestGoldenFramesWithLineage(t *testing.T) {
	e := swappedEntry()
	deleted := &paxos.Entry{Rev: e.Rev, Prev: e.Prev, Tombstone: true, Lineage: &paxos.Lineage{Ancestors: e.Lineage.Ancestors}}
	vote := paxos.Vote{Ballot: e.Rev, Entry: e}
	record := paxos.KeyRecord{Key: "k", Promised: e.Rev, Held: paxos.Held{Ballot: e.Rev, Entry: e}}
	var text strings.Builder
	for _, b := range []paxos.Body{
		paxos.Prepare{Key: "k", Ballot: e.Rev, Entry: e, Over: e.Prev},
		paxos.Promise{Key: "k", Ballot: e.Rev, Vote: vote},
		paxos.Accept{Key: "k", Ballot: e.Rev, Entry: e},
		paxos.Accept{Key: "k", Ballot: e.Rev, Entry: deleted},
		paxos.Answer{Key: "k", Vote: vote},
		paxos.MergeState{States: []paxos.SlotState{{Slot: paxos.SlotOf("k"), Records: []paxos.KeyRecord{record}}}},
	} {
		require.Equal(t, paxos.CapSwap, paxos.Requires(b), "%T", b)
		requireRoundTrip(t, new(codec.Decoder), envelope(b))
		frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(b)})
		require.NoError(t, err)
		fmt.Fprintf(&text, "%s %x\n", reflect.TypeOf(b).Name(), frame)
	}
	requireGolden(t, fmt.Sprintf("v%d-%s.golden", codec.Version, paxos.CapSwap), text.String())
}

func TestCachedEntryKeepsItsLineage(t *testing.T) {
	var d codec.Decoder
	for _, change := range []func(*paxos.Entry){
		func(e *paxos.Entry) { e.Lineage = nil },
		func(e *paxos.Entry) { e.Lineage.Since = paxos.Rev{} },
		func(e *paxos.Entry) { e.Lineage.Ancestors[1].Counter++ },
		func(e *paxos.Entry) { e.Lineage.Horizon.Counter++ },
	} {
		first, other := answerOf(t, &d, swappedEntry()), swappedEntry()
		require.Same(t, first, answerOf(t, &d, swappedEntry()))
		change(other)
		require.Equal(t, other, answerOf(t, &d, other))
		require.Equal(t, swappedEntry(), first)
	}
}
