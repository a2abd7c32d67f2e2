package driver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func query(i int, from, to paxos.NodeID) paxos.Envelope {
	return paxos.Envelope{From: from, To: to, Body: paxos.Query{Key: keyOf(i), Round: uint64(i)}}
}

func TestBatchedMessagesShareFrameInOrder(t *testing.T) {
	d, p, peer := driverWithPeer(t)
	framesOut, messagesOut := d.Stats.FramesOut.Load(), d.Stats.MessagesOut.Load()
	release := holdCombiner(d)
	const many = 1000
	for i := range many {
		d.post([]paxos.Envelope{query(i, d.Self(), peer)})
	}
	release()
	to, envs := frame(t, expect.Receive(t, "the frame", p.Out))
	require.Equal(t, ClusterName, to)
	require.Len(t, envs, many)
	for i, env := range envs {
		require.EqualValues(t, i, env.Body.(paxos.Query).Round)
	}
	expect.Eventually(t, "the counters", func() bool {
		return d.Stats.FramesOut.Load()-framesOut == 1 && d.Stats.MessagesOut.Load()-messagesOut == many
	})
	require.NotZero(t, d.Stats.BytesOut.Load())
}

func TestChosenIsPiggybackedOrSentAfterDelay(t *testing.T) {
	d, p, peer := driverWithPeer(t)
	word := []paxos.Envelope{{From: d.Self(), To: peer, Body: paxos.Chosen{Key: "k"}}}
	d.post(word)
	_, envs := frame(t, expect.Receive(t, "the Chosen message", p.Out))
	require.Len(t, envs, 1)

	stopTicks(d) // so it would wait forever
	d.post(word)
	d.post([]paxos.Envelope{query(1, d.Self(), peer)})
	_, envs = frame(t, expect.Receive(t, "both", p.Out))
	require.Len(t, envs, 2)
}

// A client may be waiting for the key.
func TestChosenErasureIsSentImmediately(t *testing.T) {
	d, p, peer := driverWithPeer(t)
	stopTicks(d) // so other notifications would wait forever
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
		out.Messages = append(out.Messages, paxos.Envelope{From: d.Self(), To: peer, Body: paxos.Chosen{Key: "k"}})
		out.Learned = append(out.Learned, paxos.Learned{Key: "k", Entry: &paxos.Entry{Tombstone: true}})
	})
	expect.Receive(t, "the Chosen message", p.Out)
}

// A send on ergo's own network stack may block.
func TestBlockedPeerDoesNotBlockNode(t *testing.T) {
	d, p, peer := driverWithPeer(t)
	for i := range 3 {
		d.post([]paxos.Envelope{query(i, d.Self(), peer)})
		d.stepAndWait(func(*machine.Node, *paxos.Output) {}) // returns, though nobody has read anything
	}
	for range 3 {
		expect.Receive(t, "a frame", p.Out)
	}
}

func TestFrameForAnotherNodeIsRelayed(t *testing.T) {
	d, p, peer := driverWithPeer(t)
	from := paxos.NodeID{Name: "far@host", Incarnation: 3}
	bytes, err := codec.AppendFrame(nil, from, peer, []paxos.Envelope{query(1, from, peer)})
	require.NoError(t, err)
	d.receive("other@host", bytes, false)
	_, envs := frame(t, expect.Receive(t, "the frame", p.Out))
	require.Equal(t, []paxos.Envelope{query(1, from, peer)}, envs)
}
