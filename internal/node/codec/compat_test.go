package codec_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var (
	older     = paxos.Ballot{Counter: 5, Proposer: bob}
	newer     = paxos.Ballot{Counter: 6, Proposer: alice}
	liveEntry = &paxos.Entry{Rev: newer, Prev: older, Value: "v"}
	nodeTie   = paxos.Tie{Kind: paxos.TieNode, Node: alice.Name, Creation: 3}
	// otherSlot is a slot that does not contain the key "b/k".
	otherSlot = (paxos.SlotOf("b/k") + 1) % paxos.Slots
	ordered   = paxos.Cursor{Log: 7, Ordered: true, Bytes: 32 << 10, Slot: otherSlot, After: "b/k"}
)

// compatCases has a message for each meaning that version 2 encodes as a special value of another
// field.
var compatCases = []struct {
	name string
	body paxos.Body
}{
	{"ballot-only-query", paxos.Query{Key: "k", Round: 9, BallotOnly: true}},
	{"ballot-only-answer-with-entry", paxos.Answer{Key: "k", Round: 9, BallotOnly: true, Vote: paxos.Vote{Ballot: newer, Entry: liveEntry}}},
	{"omitted-entry", paxos.Answer{Key: "k", Round: 9, BallotOnly: true, Vote: paxos.Vote{Ballot: newer, Omitted: true, Own: true}}},
	{"may-wait", paxos.InventoryRequest{Round: 9, MayWait: true, Prefix: "b/"}},
	{"wait-declined", paxos.Inventory{Round: 9, WaitDeclined: true, Prefix: "b/"}},
	{"caller-query", paxos.Query{Key: "k", Round: 9, ForCaller: true}},
	{"caller-answer", paxos.Answer{Key: "k", Round: 9, ForCaller: true}},
	{"caller-inventory-request", paxos.InventoryRequest{Round: 9, ForCaller: true, Prefix: "b/"}},
	{"caller-inventory", paxos.Inventory{Round: 9, ForCaller: true, Prefix: "b/"}},
	{"heartbeat", paxos.Heartbeat{ID: paxos.ConfirmID{Group: 3, Sent: 1234}, Ties: []paxos.Tie{nodeTie}}},
	{"heartbeat-reply", paxos.HeartbeatReply{ID: paxos.ConfirmID{Group: 3, Sent: 1234}, Tie: paxos.Suspect}},
	{"confirm-id", paxos.Confirm{ID: paxos.ConfirmID{Group: 3, Sent: 1234}, Node: nodeTie}},
	{"confirmed-id", paxos.Confirmed{ID: paxos.ConfirmID{Group: 3, Sent: 1234}, Heard: true}},
	{"suspects", paxos.Prepare{Key: "k", Ballot: newer, Entry: liveEntry, Over: older, Suspects: true}},
	{"suspects-unsupported", paxos.Nack{Key: "k", Promised: older, Unsupported: true}},
	{"connections", paxos.Links{Members: []paxos.NodeID{alice, bob}}},
	{"refused", paxos.Hello{Size: 3, Refused: []string{"c@h", "d@h"}}},
	{"ordered-request", paxos.InventoryRequest{Prefix: "b/", From: ordered}},
	{"ordered-reply", paxos.Inventory{Prefix: "b/", From: ordered, Next: ordered, EndGroup: 12, Until: "b/z"}},
	{"ordered-reply-by-slot", paxos.Inventory{Prefix: "b/", From: ordered, Next: paxos.Cursor{Log: 7, Seq: 32 << 10, Slot: paxos.Slots}}},
	{"ordered-reply-with-new-log", paxos.Inventory{Prefix: "b/", From: ordered, Next: paxos.Cursor{Log: 8, Seq: 12}}},
	{"reserved", paxos.MergeState{States: []paxos.SlotState{{Slot: 4, Reserved: 100, Collected: older}}}},
}

// Released nodes send and expect exactly these frames.
func TestGoldenFramesOfCompatEncodings(t *testing.T) {
	var text strings.Builder
	for _, c := range compatCases {
		frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(c.body)})
		require.NoError(t, err, c.name)
		fmt.Fprintf(&text, "%s %x\n", c.name, frame)
		requireRoundTrip(t, new(codec.Decoder), envelope(c.body))
	}
	requireGolden(t, "v2-compat.golden", text.String())
}

// Version 2 cannot mark such a cursor as ordered. The position must survive, so that the member can
// list by slot.
func TestOrderedCursorWithinItsSlotDecodesAsPlain(t *testing.T) {
	sent := ordered
	sent.Slot = paxos.SlotOf(sent.After)
	frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(paxos.InventoryRequest{From: sent})})
	require.NoError(t, err)
	_, _, got, err := new(codec.Decoder).Decode(frame)
	require.NoError(t, err)
	require.Equal(t, paxos.InventoryRequest{From: paxos.Cursor{Log: sent.Log, Seq: sent.Bytes, Slot: sent.Slot, After: sent.After}}, got[0].Body)
}

// A member of release 0.1 stores a merged reservation as a floor without a proposer, and passes it
// on after its upgrade.
func TestStoredFloorWithoutProposerIsSentAsReservation(t *testing.T) {
	stored, err := codec.AppendSlot(nil, paxos.Ballot{Counter: 100}, older)
	require.NoError(t, err)
	floor, _, err := codec.ReadSlot(stored)
	require.NoError(t, err)
	require.Equal(t, paxos.Ballot{Counter: 100}, floor)
	frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(paxos.MergeState{States: []paxos.SlotState{{Floor: floor}}})})
	require.NoError(t, err)
	_, _, got, err := new(codec.Decoder).Decode(frame)
	require.NoError(t, err)
	require.Equal(t, []paxos.SlotState{{Reserved: 100}}, got[0].Body.(paxos.MergeState).States)
}
