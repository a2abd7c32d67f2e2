package driver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/expect"
)

func query(i int, from, to paxos.NodeID) paxos.Envelope {
	return paxos.Envelope{From: from, To: to, Body: paxos.Query{Key: keyOf(i), Round: uint64(i)}}
}

// What gathers while somebody drives the node leaves in one frame, in order.
func TestMessagesTravelTogether(t *testing.T) {
	h, p, peer := newFakeLink(t)
	framesOut, messagesOut := h.Stats.FramesOut.Load(), h.Stats.MessagesOut.Load()
	release := occupy(h)
	const many = 1000
	for i := range many {
		h.post([]paxos.Envelope{query(i, h.Self(), peer)})
	}
	release()
	to, envs := frame(t, expect.Receive(t, "the frame", p.Out))
	require.Equal(t, ClusterName, to)
	require.Len(t, envs, many)
	for i, env := range envs {
		require.EqualValues(t, i, env.Body.(paxos.Query).Round)
	}
	require.Eventually(t, func() bool {
		return h.Stats.FramesOut.Load()-framesOut == 1 && h.Stats.MessagesOut.Load()-messagesOut == many
	}, expect.Timeout, 1)
	require.NotZero(t, h.Stats.BytesOut.Load())
}

// The news of what was chosen waits for a frame that is sent anyway, but not for long.
func TestWordOfTheChosenLeaves(t *testing.T) {
	h, p, peer := newFakeLink(t)
	word := []paxos.Envelope{{From: h.Self(), To: peer, Body: paxos.Chosen{Key: "k"}}}
	h.post(word)
	_, envs := frame(t, expect.Receive(t, "the word", p.Out))
	require.Len(t, envs, 1)

	stopClock(h) // so it would wait for ever
	h.post(word)
	h.post([]paxos.Envelope{query(1, h.Self(), peer)})
	_, envs = frame(t, expect.Receive(t, "both", p.Out))
	require.Len(t, envs, 2)
}

// The news of an erasure leaves at once, because somebody may wait for the key.
func TestWordOfAnErasureLeavesAtOnce(t *testing.T) {
	h, p, peer := newFakeLink(t)
	stopClock(h) // so other news would wait for ever
	h.await(func(_ *machine.Node, out *paxos.Output) {
		out.Messages = append(out.Messages, paxos.Envelope{From: h.Self(), To: peer, Body: paxos.Chosen{Key: "k"}})
		out.Learned = append(out.Learned, paxos.Learned{Key: "k", Entry: &paxos.Entry{Tombstone: true}})
	})
	expect.Receive(t, "the word", p.Out)
}

// Ergo's own network may wait for a peer. The node does not.
func TestPeerThatDoesNotRead(t *testing.T) {
	h, p, peer := newFakeLink(t)
	for i := range 3 {
		h.post([]paxos.Envelope{query(i, h.Self(), peer)})
		h.await(func(*machine.Node, *paxos.Output) {}) // returns, though nobody has read anything
	}
	for range 3 {
		expect.Receive(t, "a frame", p.Out)
	}
}

// A frame for another node passes on as it is.
func TestRelayedFrame(t *testing.T) {
	h, p, peer := newFakeLink(t)
	from := paxos.NodeID{Name: "far@host", Incarnation: 3}
	bytes, err := codec.AppendFrame(nil, from, peer, []paxos.Envelope{query(1, from, peer)})
	require.NoError(t, err)
	h.receive("other@host", bytes, false)
	_, envs := frame(t, expect.Receive(t, "the frame", p.Out))
	require.Equal(t, []paxos.Envelope{query(1, from, peer)}, envs)
}
