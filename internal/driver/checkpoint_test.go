package driver

import (
	"context"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// checkpointingDisk runs one checkpoint, until its context is done.
type checkpointingDisk struct {
	disk.Store
	checkpoint context.Context
}

func (d checkpointingDisk) RunningCheckpoint() <-chan struct{} {
	if d.checkpoint.Err() != nil {
		return nil
	}
	return d.checkpoint.Done()
}

// deferCapabilities keeps a driver from requesting the capabilities of a peer, which a fake network
// reports as empty. The returned function supplies them once the peer is connected.
func deferCapabilities(t *testing.T, d, peer *Driver) (supply func()) {
	name, incarnation := peer.Name(), peer.ProposerID().Incarnation
	d.stepAndWait(func(*machine.Node, *paxos.Output) { d.capabilityRequests[name] = incarnation })
	return func() {
		expect.Eventually(t, "the capabilities of "+name, func() (known bool) {
			d.stepAndWait(func(n *machine.Node, out *paxos.Output) {
				n.SetCapabilities(now(), name, incarnation, paxos.Supported(), out)
				d.syncCapabilities(n.View(), name)
				known = len(n.View().Capabilities(name)) > 0
			})
			return known
		})
	}
}

// The waiting standby writes nothing, so the driver must detect the end without a commit.
func TestCopyWaitsUntilCheckpointEnds(t *testing.T) {
	t.Parallel()
	const keys = 100
	network, members := newCluster(t, 1, 1)
	for i := range keys {
		_, err := put(members[0], proposal{Key: i, Value: i})
		require.NoError(t, err)
	}
	checkpoint, end := context.WithCancel(t.Context())
	defer end()
	name, timing := drivertest.NodeName(t), fastTiming
	timing.ChunkBytes = 256
	store := checkpointingDisk{new(disktest.Memory).Open(name, 1), checkpoint}
	options := Options{Size: 1, Standby: true, NoBootstrap: true, Storage: &storage{store, store.Close}, Timing: timing}
	var supplyToMember, supplyToStandby func()
	standby := network.Start(name, func(p *netNode) *Driver {
		d := withOptions(t, options)(p)
		supplyToMember, supplyToStandby = deferCapabilities(t, members[0], d), deferCapabilities(t, d, members[0])
		return d
	}).Store
	supplyToMember()
	supplyToStandby()

	var copied uint64
	isIdle := func() (idle bool) {
		standby.stepAndWait(func(n *machine.Node, _ *paxos.Output) {
			copied, _ = n.View().Copied()
			idle = n.Member.ReplicationDue() == math.MaxInt64 && n.Backlog() == 0
		})
		return idle
	}
	expect.Eventually(t, "the copy to pause", func() bool { return isIdle() && copied > 0 })
	require.Less(t, copied, uint64(keys))
	end()
	expect.Eventually(t, "the rest of the copy", func() bool { return isIdle() && copied >= keys })
}
