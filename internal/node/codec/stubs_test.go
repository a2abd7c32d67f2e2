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

// Every message that allows or has a stub needs the capability, and its format is pinned.
func TestGoldenFramesWithStubs(t *testing.T) {
	e := swappedEntry()
	vote := paxos.Vote{Ballot: e.Rev, Entry: e.Stub(), Own: true}
	var text strings.Builder
	for _, b := range []paxos.Body{
		paxos.Prepare{Key: "k", Ballot: e.Rev, AllowsStub: true},
		paxos.Prepare{Key: "k", Ballot: e.Rev, Entry: e, Provisional: true, AllowsStub: true},
		paxos.Query{Key: "k", Round: 7, AllowsStub: true},
		paxos.Survey{Round: 7, Keys: []paxos.Key{"k"}, WithEntries: true, AllowsStubs: true},
		paxos.Promise{Key: "k", Ballot: e.Rev, Vote: vote},
		paxos.Answer{Key: "k", Vote: vote},
		paxos.Surveyed{Round: 7, Votes: []paxos.BriefVote{{Kind: paxos.ClearVote, Ballot: e.Rev, Entry: vote.Entry}}},
	} {
		require.Equal(t, paxos.CapStubs, paxos.Requires(b), "%T", b)
		require.False(t, paxos.AllowsStubs(paxos.WithoutStubs(b)))
		requireRoundTrip(t, new(codec.Decoder), envelope(b))
		frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(b)})
		require.NoError(t, err)
		fmt.Fprintf(&text, "%s %x\n", reflect.TypeOf(b).Name(), frame)
	}
	requireGolden(t, fmt.Sprintf("v%d-%s.golden", codec.Version, paxos.CapStubs), text.String())
}

func TestCachedEntryIsNotConfusedWithItsStub(t *testing.T) {
	whole := swappedEntry()
	for _, e := range []*paxos.Entry{whole, whole.Stub(), whole, whole.Stub(), whole.AsLost(), whole.Stub(), whole.WithValue("")} {
		requireRoundTrip(t, new(codec.Decoder), envelope(paxos.Answer{Key: "k", Vote: paxos.Vote{Ballot: e.Rev, Entry: e}}))
	}
}

func TestStubIsRefusedWhereItWouldBeStored(t *testing.T) {
	stub := swappedEntry().Stub()
	held := paxos.Held{Ballot: stub.Rev, Entry: stub}
	for _, b := range []paxos.Body{
		paxos.Prepare{Key: "k", Ballot: stub.Rev, Entry: stub},
		paxos.Accept{Key: "k", Ballot: stub.Rev, Entry: stub},
		paxos.Fetched{Held: []paxos.Held{held}},
		paxos.MergeState{States: []paxos.SlotState{{Records: []paxos.KeyRecord{{Key: "k", Held: held}}}}},
	} {
		_, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(b)})
		require.ErrorContains(t, err, "lacks its value", "%T", b)
	}
	_, err := codec.AppendHeld(nil, held)
	require.ErrorContains(t, err, "lacks its value")
}

// A lost entry is allowed wherever an entry is, and its format is pinned.
func TestGoldenFramesWithLostEntries(t *testing.T) {
	lost := swappedEntry().AsLost()
	held := paxos.Held{Ballot: lost.Rev, Entry: lost}
	var text strings.Builder
	for _, b := range []paxos.Body{
		paxos.Accept{Key: "k", Ballot: lost.Rev, Entry: lost},
		paxos.Promise{Key: "k", Ballot: lost.Rev, Vote: paxos.Vote{Ballot: lost.Rev, Entry: lost}},
		paxos.Answer{Key: "k", Vote: paxos.Vote{Ballot: lost.Rev, Entry: lost}},
		paxos.Fetched{Held: []paxos.Held{held}},
		paxos.MergeState{States: []paxos.SlotState{{Records: []paxos.KeyRecord{{Key: "k", Held: held}}}}},
	} {
		require.Equal(t, paxos.CapDamage, paxos.Requires(b), "%T", b)
		requireRoundTrip(t, new(codec.Decoder), envelope(b))
		frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(b)})
		require.NoError(t, err)
		fmt.Fprintf(&text, "%s %x\n", reflect.TypeOf(b).Name(), frame)
	}
	requireGolden(t, fmt.Sprintf("v%d-%s-entries.golden", codec.Version, paxos.CapDamage), text.String())
}
