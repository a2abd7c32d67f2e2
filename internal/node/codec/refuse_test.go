package codec_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The parts of a frame by hand, from a#1 to b#2.
const (
	version = "\x02"
	from    = "\x01\x01a\x01"
	to      = "\x02\x01b\x02"
	top     = version + from + to
	request = "\x37"                     // ConfigRequest
	query   = "\x03\x01k"                // Query of k, before its round
	inspect = "\x04\x01k\x09"            // Inspect of k, before its ties
	merge   = "\x41\x00\x00\x00\x00\x00" // MergeState, before its parts of slots
)

func uvarint(v uint64) string { return string(binary.AppendUvarint(nil, v)) }

func TestRefusedFrames(t *testing.T) {
	long := uvarint(math.MaxUint64)[:9] + "\x02" // 65 bits
	for _, c := range []struct {
		name, frame string
		want        error
	}{
		{"nothing", "", codec.ErrTruncated},
		{"version 0", "\x00" + from + to + "\x00", codec.ErrVersion},
		{"version 1", "\x01" + from + to + "\x00", codec.ErrVersion},
		{"version 255 and no more", "\xff", codec.ErrVersion},
		{"version alone", version, codec.ErrTruncated},
		{"no to", version + from, codec.ErrTruncated},
		{"no count", top, codec.ErrTruncated},
		{"identity out of order", version + "\x02\x01a\x01" + to + "\x00", codec.ErrMalformed},
		{"number of 65 bits", version + long, codec.ErrMalformed},
		{"number of 11 bytes", version + strings.Repeat("\x80", 11), codec.ErrMalformed},
		{"name beyond the end", version + "\x01\x7fa\x01", codec.ErrTruncated},
		{"huge name", version + "\x01" + uvarint(math.MaxUint64), codec.ErrTruncated},
		{"name too long", version + "\x01" + uvarint(codec.MaxName+1) + strings.Repeat("a", codec.MaxName+1) +
			"\x01" + to + "\x00", codec.ErrTooLarge},
		{"messages beyond the end", top + "\x02" + request, codec.ErrTruncated},
		{"huge count", top + uvarint(math.MaxUint64) + request, codec.ErrTruncated},
		{"too many messages", top + uvarint(codec.MaxMessages+1) +
			strings.Repeat(request, codec.MaxMessages+1), codec.ErrTooLarge},
		{"trailing byte", top + "\x01" + request + "\x00", codec.ErrMalformed},
		{"trailing message", top + "\x01" + request + request, codec.ErrMalformed},
		{"unknown tag", top + "\x01\x7f", codec.ErrMalformed},
		{"tag 0", top + "\x01\x00", codec.ErrMalformed},
		{"context cut", top + "\x01\xb7", codec.ErrTruncated},
		{"key beyond the end", top + "\x01\x03\x05k\x00", codec.ErrTruncated},
		{"round missing", top + "\x01" + query, codec.ErrTruncated},
		{"second message bad", top + "\x02" + request + query, codec.ErrTruncated},
		{"huge list of ties", top + "\x01" + inspect + uvarint(1<<62) + strings.Repeat("\x01", 50), codec.ErrTruncated},
		{"kind of tie 0", top + "\x01" + inspect + "\x01\x00\x00\x00\x00\x00\x00\x00", codec.ErrMalformed},
		{"kind of tie 5", top + "\x01" + inspect + "\x01\x05\x00\x00\x00\x00\x00\x00", codec.ErrMalformed},
		{"name with incarnation", top + "\x01" + inspect + "\x01\x02\x00\x01\x00\x00\x00\x00", codec.ErrMalformed},
		{"creation of 33 bits", top + "\x01" + inspect + "\x01\x02\x00\x00" + uvarint(1<<32) + "\x00\x00\x00", codec.ErrMalformed},
		{"state of ties 3", top + "\x01\x14\x01k\x00\x03", codec.ErrMalformed},
		{"bool 2", top + "\x01\x31\x00\x00\x02\x00", codec.ErrMalformed},
		{"size above an int", top + "\x01\x30" + uvarint(1<<63) + strings.Repeat("\x00", 20), codec.ErrMalformed},
		{"slot 1024", top + "\x01" + merge + "\x01" + uvarint(paxos.Slots) + strings.Repeat("\x00", 8), codec.ErrMalformed},
		{"slot after the end", top + "\x01\x40" + uvarint(paxos.Slots+1) + "\x00\x00", codec.ErrMalformed},
		{"more slots than there are", top + "\x01" + merge + uvarint(paxos.Slots+1) +
			strings.Repeat("\x00", 8*(paxos.Slots+1)), codec.ErrMalformed},
	} {
		t.Run(c.name, func(t *testing.T) { requireRefused(t, []byte(c.frame), c.want) })
	}
	huge := make([]byte, codec.MaxFrame+1)
	huge[0] = codec.Version
	requireRefused(t, huge, codec.ErrTooLarge)
}

// TestHandwrittenFramesDecode checks that the frames above are refused only for their one
// fault.
func TestHandwrittenFramesDecode(t *testing.T) {
	for _, messages := range []string{
		"\x00", "\x01" + request, "\x02" + request + request, "\x01\xb7\x05\x06", "\x01" + query + "\x00",
		"\x01" + inspect + "\x01\x02\x00\x00\x00\x00\x00\x00", "\x01\x14\x01k\x00\x02",
		"\x01\x31\x00\x00\x01\x00", "\x01" + merge + "\x01" + uvarint(paxos.Slots-1) + strings.Repeat("\x00", 7),
		"\x01\x40" + uvarint(paxos.Slots) + "\x00" + uvarint(paxos.Slots),
		"\x01\x48" + uvarint(1<<62|1) + "\x00\x00\x05\x06" + uvarint(paxos.Slots) + "\x00",
	} {
		gotFrom, gotTo, _, err := new(codec.Decoder).Decode([]byte(top + messages))
		require.NoError(t, err, "%q", messages)
		require.Equal(t, paxos.NodeID{Name: "a", Incarnation: 1}, gotFrom)
		require.Equal(t, paxos.NodeID{Name: "b", Incarnation: 2}, gotTo)
	}
}

// requireRefused also checks that nothing of the frame is returned, and that the decoder
// works after it.
func requireRefused(t *testing.T, frame []byte, want error) {
	t.Helper()
	var d codec.Decoder
	gotFrom, gotTo, envs, err := d.Decode(frame)
	require.ErrorIs(t, err, want)
	require.Zero(t, gotFrom)
	require.Zero(t, gotTo)
	require.Nil(t, envs)
	requireRoundTrip(t, &d, envelope(paxos.Query{Key: "k", Round: 1}))
}

func TestVersionIsNamed(t *testing.T) {
	_, _, _, err := new(codec.Decoder).Decode([]byte{9, 1, 2, 3})
	require.ErrorIs(t, err, codec.ErrVersion)
	require.ErrorContains(t, err, "version 9")
	require.ErrorContains(t, err, fmt.Sprint("version ", codec.Version))
}

// TestTruncatedFramesAreRejected cuts the frame of each body at every place, and adds a byte to it.
func TestTruncatedFramesAreRejected(t *testing.T) {
	var d codec.Decoder
	for _, b := range bodies {
		frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(filled(t, &distinct{}, b))})
		require.NoError(t, err)
		for n := range frame {
			_, _, _, err := d.Decode(frame[:n])
			require.ErrorIs(t, err, codec.ErrTruncated, "%T cut at %d", b, n)
		}
		_, _, _, err = d.Decode(append(frame, 0))
		require.ErrorIs(t, err, codec.ErrMalformed, "%T", b)
	}
}

// TestCorruptFramesNeverPanic changes each byte of the frame of each body, bit by bit and to the
// extremes. The result must be a frame or a named error.
func TestCorruptFramesNeverPanic(t *testing.T) {
	var d codec.Decoder
	for _, b := range bodies {
		frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(filled(t, &distinct{}, b))})
		require.NoError(t, err)
		changed := bytes.Clone(frame)
		for i := range frame {
			was := frame[i]
			for _, v := range []byte{0, 1, 0x7f, 0x80, 0xff, was ^ 1, was ^ 2, was ^ 4, was ^ 8,
				was ^ 16, was ^ 32, was ^ 64, was ^ 128} {
				changed[i] = v
				if _, _, _, err := d.Decode(changed); err != nil {
					require.True(t, named(err), "%T, byte %d = %d: %v", b, i, v, err)
				}
			}
			changed[i] = was
		}
	}
}

func TestRefusedEnvelopes(t *testing.T) {
	valid := envelope(paxos.ConfigRequest{})
	with := func(b paxos.Body) []paxos.Envelope { return []paxos.Envelope{valid, envelope(b)} }
	badName := paxos.NodeID{Name: strings.Repeat("n", codec.MaxName+1)}
	elsewhere, foreign := valid, valid
	elsewhere.To, foreign.From = alice, bob
	for _, c := range []struct {
		name string
		envs []paxos.Envelope
		want error
	}{
		{"to another", []paxos.Envelope{valid, elsewhere}, codec.ErrMalformed},
		{"from another", []paxos.Envelope{valid, foreign}, codec.ErrMalformed},
		{"no body", with(nil), codec.ErrMalformed},
		{"a pointer", with(&paxos.Query{}), codec.ErrMalformed},
		{"nothing to accept", with(paxos.Accept{}), codec.ErrMalformed},
		{"no configuration", with(paxos.ConfigChosen{}), codec.ErrMalformed},
		{"no kind of tie", with(paxos.Inspect{Key: "k", Ties: []paxos.Tie{{}}}), codec.ErrMalformed},
		{"state of ties 3", with(paxos.Inspected{Key: "k", Tie: 3}), codec.ErrMalformed},
		{"round that overlaps its flags", with(paxos.Query{Round: 1 << 62}), codec.ErrMalformed},
		{"omitted entry without a ballot", with(paxos.Answer{Vote: paxos.Vote{Omitted: true}}), codec.ErrMalformed},
		{"Inspect without a key", with(paxos.Inspect{}), codec.ErrMalformed},
		{"group too high", with(paxos.Heartbeat{ID: paxos.ConfirmID{Group: 1 << 24}}), codec.ErrMalformed},
		{"suspicion at another ballot", with(paxos.Prepare{Ballot: older, Entry: liveEntry, Suspects: true}), codec.ErrMalformed},
		{"entry without a ballot", with(paxos.Prepare{Entry: liveEntry}), codec.ErrMalformed},
		{"ConfigPromise without a ballot", with(paxos.ConfigPromise{}), codec.ErrMalformed},
		{"refusals with a configuration", with(paxos.Hello{Config: paxos.Config{Epoch: 1}, Refused: []string{"c@h"}}), codec.ErrMalformed},
		{"floor and reservation", with(paxos.MergeState{States: []paxos.SlotState{{Floor: older, Reserved: 9}}}), codec.ErrMalformed},
		{"size below 0", with(paxos.Hello{Size: -1}), codec.ErrMalformed},
		{"slot below 0", with(paxos.MergeRequest{From: paxos.Place{Slot: -1}}), codec.ErrMalformed},
		{"slot 1024", with(paxos.MergeState{States: []paxos.SlotState{{Slot: paxos.Slots}}}), codec.ErrMalformed},
		{"slot after the end", with(paxos.MergeState{Next: paxos.Place{Slot: paxos.Slots + 1}}), codec.ErrMalformed},
		{"more slots than there are",
			with(paxos.MergeState{States: make([]paxos.SlotState, paxos.Slots+1)}), codec.ErrMalformed},
		{"name too long", with(paxos.ConfigAccepted{Ballot: paxos.Ballot{Proposer: badName}}), codec.ErrTooLarge},
		{"too many messages", slices.Repeat([]paxos.Envelope{valid}, codec.MaxMessages+1), codec.ErrTooLarge},
		{"a message too large", with(paxos.Query{Key: paxos.Key(make([]byte, codec.MaxFrame))}), codec.ErrTooLarge},
		{"messages too large", slices.Repeat([]paxos.Envelope{
			envelope(paxos.Query{Key: paxos.Key(make([]byte, codec.MaxFrame/2))})}, 2), codec.ErrTooLarge},
	} {
		t.Run(c.name, func(t *testing.T) {
			dst, err := codec.AppendFrame([]byte("before"), alice, bob, c.envs)
			require.ErrorIs(t, err, c.want)
			require.Equal(t, "before", string(dst))
			requireRoundTrip(t, new(codec.Decoder), valid)
		})
	}
	_, err := codec.AppendFrame(nil, badName, bob, nil)
	require.ErrorIs(t, err, codec.ErrTooLarge)
}

// TestErrorsNameMessageAndOffset checks that the text of an error names the message at fault.
func TestErrorsNameMessageAndOffset(t *testing.T) {
	_, _, _, err := new(codec.Decoder).Decode([]byte(top + "\x02" + request + query))
	require.ErrorIs(t, err, codec.ErrTruncated)
	require.ErrorContains(t, err, "message 1, tag 3")
	require.ErrorContains(t, err, "byte 14")
	_, err = codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(paxos.Inspected{Key: "k", Tie: 9})})
	require.ErrorIs(t, err, codec.ErrMalformed)
	require.ErrorContains(t, err, "message 0, "+reflect.TypeOf(paxos.Inspected{}).String())
	require.ErrorContains(t, err, "tie state 9")
}
