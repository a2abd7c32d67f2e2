package codec_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// answerOf reads an answer that tells an entry, from a frame in which other messages come first.
func answerOf(t testing.TB, d *codec.Decoder, e *paxos.Entry, first ...paxos.Envelope) *paxos.Entry {
	t.Helper()
	at := paxos.Ballot{Counter: 7, Proposer: alice}
	frame, err := codec.AppendFrame(nil, alice, bob, append(first, envelope(paxos.Answer{Key: "k", Vote: paxos.Vote{Ballot: at, Entry: e}})))
	require.NoError(t, err)
	_, _, envs, err := d.Decode(frame)
	require.NoError(t, err)
	return envs[len(envs)-1].Body.(paxos.Answer).Vote.Entry
}

// An entry that is told again is in memory once. Whatever differs is another entry, and the one
// before stays as it was.
func TestRepeatedEntryIsDecodedOnce(t *testing.T) {
	var d, other codec.Decoder
	entry := func(change func(*paxos.Entry)) *paxos.Entry {
		e := &paxos.Entry{Rev: paxos.Ballot{Counter: 7, Proposer: alice}, Prev: paxos.Ballot{Counter: 3, Proposer: bob}, Value: "value",
			Ties: []paxos.Tie{{Kind: paxos.TiePID, Subject: "one", Node: "a@h", Creation: 1}, {Kind: paxos.TieTime, Deadline: 9}}}
		change(e)
		return e
	}
	asItIs := func(*paxos.Entry) {}
	first := answerOf(t, &d, entry(asItIs))
	require.Equal(t, entry(asItIs), first)
	require.Same(t, first, answerOf(t, &other, entry(asItIs), envelope(paxos.Accepted{Key: "x", Ballot: paxos.Ballot{Counter: 1, Proposer: bob}})))
	for name, change := range map[string]func(*paxos.Entry){
		"rev":         func(e *paxos.Entry) { e.Rev.Counter++ },
		"prev":        func(e *paxos.Entry) { e.Prev = paxos.Ballot{Counter: 3, Proposer: alice} },
		"after":       func(e *paxos.Entry) { e.After.Counter = 1 },
		"nothing":     func(e *paxos.Entry) { e.Prev = paxos.Ballot{} },
		"tombstone":   func(e *paxos.Entry) { *e = paxos.Entry{Rev: e.Rev, Prev: e.Prev, Tombstone: true} },
		"value":       func(e *paxos.Entry) { e.Value = "other" },
		"no value":    func(e *paxos.Entry) { e.Value = "" },
		"tie":         func(e *paxos.Entry) { e.Ties[0].Subject = "two" },
		"one tie":     func(e *paxos.Entry) { e.Ties = e.Ties[1:] },
		"no tie":      func(e *paxos.Entry) { e.Ties = nil },
		"another tie": func(e *paxos.Entry) { e.Ties = append(e.Ties, e.Ties...) },
	} {
		t.Run(name, func(t *testing.T) {
			again := answerOf(t, &d, entry(asItIs)) // it may have been forgotten for the last one
			require.Equal(t, entry(change), answerOf(t, &d, entry(change)))
			require.Equal(t, entry(asItIs), again)
			require.Equal(t, entry(asItIs), first)
		})
	}
}

// An answer to a get takes one piece of memory: the message itself.
func TestAnswersTakeLittleMemory(t *testing.T) {
	var d codec.Decoder
	e := &paxos.Entry{Rev: paxos.Ballot{Counter: 7, Proposer: alice}, Value: "value", Ties: []paxos.Tie{{Kind: paxos.TiePID, Subject: "one", Node: "a@h", Creation: 1}}}
	frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(paxos.Answer{Key: "k", Vote: paxos.Vote{Ballot: e.Rev, Entry: e}})})
	require.NoError(t, err)
	require.Equal(t, 1.0, testing.AllocsPerRun(100, func() { _, _, _, err = d.Decode(frame) }))
	require.NoError(t, err)
}
