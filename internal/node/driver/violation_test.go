package driver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// A peer sends two entries at one ballot. The node has the first on its disk, and stops without a
// reply to the second.
func TestViolationStopsNodeBeforeItRepliesOrWrites(t *testing.T) {
	peer := paxos.NodeID{Name: "peer@host", Incarnation: 9}
	disk := &fakeDisk{}
	n, p := drivertest.NewNode(t)
	disk.name = n.Called
	d := unattached(n)
	require.NoError(t, d.Attach(p, Options{Size: 1, Storage: disk.open(), Timing: fastTiming}, nil))
	drivertest.AwaitQuorum(t, d)
	n.Connect(d, peer.Name)
	var cfg *paxos.Config
	d.View(func(v machine.View) { cfg = v.Config() })

	ballot := paxos.Ballot{Counter: uint64(now()+3_600_000) * paxos.Micro, Proposer: peer}
	accept := func(value paxos.Value) {
		m := paxos.Accept{Key: "k", Ballot: ballot, Entry: &paxos.Entry{Rev: ballot, Value: value}}
		f, err := codec.AppendFrame(nil, peer, d.Self(),
			[]paxos.Envelope{{From: peer, To: d.Self(), Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: m}})
		require.NoError(t, err)
		d.Receive(f)
	}
	votes := func(s drivertest.Sent) (count int) {
		_, envs := frame(t, s)
		for _, env := range envs {
			if _, vote := env.Body.(paxos.Accepted); vote {
				count++
			}
		}
		return count
	}
	for range 2 { // a duplicate is legitimate
		accept("first")
		for votes(expect.Receive(t, "the vote", p.Out)) == 0 {
		}
	}

	accept("second")
	expect.Receive(t, "the driver to stop", d.Ended())
	expect.Receive(t, "the disk to close", d.disk.closed)
	require.ErrorContains(t, d.Err(), paxos.OneEntryPerBallot)
	for len(p.Out) > 0 {
		require.Zero(t, votes(<-p.Out))
	}
	held, _ := disk.record("k")
	require.EqualValues(t, "first", held.Entry.Value)
}
