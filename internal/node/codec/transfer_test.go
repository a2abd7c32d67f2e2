package codec_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An older node decodes and forwards Reset.Since as one more source.
func TestOnlineResizeIsEncodedAsANamelessSource(t *testing.T) {
	chosen := func(r paxos.Reset) paxos.Envelope {
		return envelope(paxos.ConfigChosen{Config: &paxos.Config{Reset: r}})
	}
	online := chosen(paxos.Reset{Sources: []paxos.NodeID{alice, bob}, Since: 7})
	requireRoundTrip(t, new(codec.Decoder), online)
	ours, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{online})
	require.NoError(t, err)
	forwarded, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{chosen(paxos.Reset{Sources: []paxos.NodeID{alice, bob, {Incarnation: 7}}})})
	require.NoError(t, err)
	require.Equal(t, forwarded, ours)
}

func TestIncrementalMergeIsStoredAsANewFlag(t *testing.T) {
	stored, err := codec.AppendMember(nil, &paxos.MemberState{Incremental: true})
	require.NoError(t, err)
	require.EqualValues(t, 4, stored[0])
	state, err := codec.ReadMember(stored)
	require.NoError(t, err)
	require.True(t, state.Incremental)
}

func TestSketchWithoutACellIsRefused(t *testing.T) {
	request := paxos.DifferenceRequest{Slots: []paxos.SlotSketch{{From: paxos.Place{Key: "long enough"}, Cells: "ab"}}}
	frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(request)})
	require.NoError(t, err)
	frame = append(frame[:len(frame)-len("\x02ab\x00\x00")], "\x00\x00\x00"...)
	_, _, _, err = new(codec.Decoder).Decode(frame)
	require.ErrorIs(t, err, codec.ErrMalformed)
}
