package driver

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// output runs a step that outputs a message to a peer.
func output(d *Driver, to paxos.NodeID, m paxos.Body) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
		out.Messages = append(out.Messages, paxos.Envelope{From: d.Self(), To: to, Body: m})
	})
}

func fastestMember(d *Driver) (name string) {
	d.stepAndWait(func(*machine.Node, *paxos.Output) { name = d.combiner.pacing.fastest })
	return name
}

func TestChosenIsSentImmediatelyAfterContention(t *testing.T) {
	low, high := paxos.Ballot{Counter: 1}, paxos.Ballot{Counter: 2}
	for name, sign := range map[string]paxos.Body{
		"rejection": paxos.Nack{Key: "k", Ballot: low, Promised: high},
		"re-accept": paxos.Accept{Key: "k", Ballot: high, Entry: &paxos.Entry{Rev: low}},
	} {
		t.Run(name, func(t *testing.T) {
			d, p, peer := driverWithPeer(t)
			stopTicks(d) // so that a delayed message would wait forever
			d.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
				out.Messages = append(out.Messages,
					paxos.Envelope{From: d.Self(), To: paxos.NodeID{Name: "other@host"}, Body: sign},
					paxos.Envelope{From: d.Self(), To: peer, Body: paxos.Chosen{Key: "k"}})
			})
			expect.Receive(t, "the Chosen message", p.Out)
		})
	}
}

func TestBackupRequestsShareFrameOnlyUnderLoad(t *testing.T) {
	d, p, peer := driverWithPeer(t)
	stopTicks(d)
	b := paxos.Ballot{Counter: 1}
	fastPut := paxos.Prepare{Key: "k", Ballot: b, Entry: &paxos.Entry{Rev: b}}
	for _, c := range []struct {
		fastest       string
		calls, shared int
	}{{"other@host", yieldThreshold + 1, 2}, {"other@host", 1, 1}, {peer.Name, yieldThreshold + 1, 1}, {"", yieldThreshold + 1, 1}} {
		d.inFlight.used.Store(int64(c.calls * callBytes))
		d.stepAndWait(func(*machine.Node, *paxos.Output) { d.combiner.pacing.fastest = c.fastest })
		output(d, peer, fastPut)
		if c.shared > 1 {
			output(d, peer, paxos.Query{Key: "k"})
		}
		_, envs := frame(t, expect.Receive(t, "the fast put", p.Out))
		require.Len(t, envs, c.shared, "%+v", c)
	}
}

func TestErasuresAreSentImmediatelyUnderLoad(t *testing.T) {
	d, p, peer := driverWithPeer(t)
	stopTicks(d) // so that a delayed message would wait forever
	d.unadmitted.Store(yieldThreshold)
	d.stepAndWait(func(*machine.Node, *paxos.Output) { d.combiner.pacing.fastest = "other@host" })
	b := paxos.Ballot{Counter: 2}
	tombstone := &paxos.Entry{Rev: b, Tombstone: true}

	output(d, peer, paxos.Prepare{Key: "k", Ballot: b, Entry: tombstone})
	expect.Receive(t, "the Prepare to the slower member", p.Out)

	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
		out.Learned = append(out.Learned, paxos.Learned{Key: "k", Entry: tombstone})
		out.Messages = append(out.Messages, paxos.Envelope{From: d.Self(), To: peer, Body: paxos.Chosen{Key: "k"}})
	})
	expect.Receive(t, "the Chosen message", p.Out)

	output(d, peer, paxos.Collect{Key: "k"})
	expect.Receive(t, "the Collect message", p.Out)
}

func TestReleasesCountAsLoad(t *testing.T) {
	d, _, _ := driverWithPeer(t) // without a quorum, they stay in flight
	var releases []*Operation
	ctx, cancel := context.WithCancel(t.Context())
	for range yieldThreshold {
		require.False(t, d.underLoad())
		releases = append(releases, d.Begin(ctx, openScope, &paxos.Request{Kind: paxos.Release, Key: "k"}, Retry))
	}
	require.True(t, d.underLoad())
	cancel()
	for _, o := range releases {
		_, err := o.Wait(ctx)
		require.ErrorIs(t, err, context.Canceled)
	}
	require.Zero(t, d.load())
}

func TestBackupReplacesUnresponsiveFastestMember(t *testing.T) {
	net, ds := newCluster(t, 3, 3)
	d := ds[0]
	d.inFlight.used.Add((yieldThreshold + 1) * callBytes)
	for i, silent := range []*Driver{ds[1], ds[2], ds[1]} {
		net.SetMute(d, silent, true)
		_, err := put(d, proposal{Key: i, Value: 1})
		require.NoError(t, err)
		require.NotContains(t, []string{"", silent.Name()}, fastestMember(d))
		net.SetMute(d, silent, false)
	}
}
