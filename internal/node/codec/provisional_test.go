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

// Every message that can carry a provisional vote needs the capability, and its format is pinned.
func TestGoldenFramesWithProvisionalVotes(t *testing.T) {
	e := swappedEntry()
	round := paxos.Ballot{Counter: e.Rev.Counter + 1, Proposer: e.Rev.Proposer}
	v := &paxos.ProvisionalVote{Entry: e, Need: 2, Tie: paxos.Suspect}
	held := paxos.Held{Ballot: e.Prev, Entry: &paxos.Entry{Rev: e.Prev, Value: "permanent"}, Own: true}
	record := paxos.KeyRecord{Key: "k", Promised: round, Held: held, Provisional: v}
	var text strings.Builder
	for _, b := range []paxos.Body{
		paxos.Prepare{Key: "k", Ballot: round, Entry: e, Over: e.Prev, Suspects: true, Provisional: true},
		paxos.Promise{Key: "k", Ballot: round, Vote: paxos.Vote{Ballot: e.Prev, Omitted: true, Own: true}, Voted: true},
		paxos.Promise{Key: "k", Ballot: round, Vote: paxos.Vote{Provisional: v}},
		paxos.Answer{Key: "k", Vote: paxos.Vote{Ballot: held.Ballot, Entry: held.Entry, Own: true, Provisional: v}},
		paxos.MergeState{States: []paxos.SlotState{{Slot: paxos.SlotOf("k"), Records: []paxos.KeyRecord{record}}}},
	} {
		require.Equal(t, paxos.CapProvisional, paxos.Requires(b), "%T", b)
		requireRoundTrip(t, new(codec.Decoder), envelope(b))
		frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(b)})
		require.NoError(t, err)
		fmt.Fprintf(&text, "%s %x\n", reflect.TypeOf(b).Name(), frame)
	}
	stored, err := codec.AppendProvisional(nil, v)
	require.NoError(t, err)
	fmt.Fprintf(&text, "stored %x\n", stored)
	requireGolden(t, fmt.Sprintf("v%d-%s-votes.golden", codec.Version, paxos.CapProvisional), text.String())
}
