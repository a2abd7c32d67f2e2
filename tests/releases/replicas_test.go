package releases

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// lastWithoutRepair is the last release that has neither anti-entropy nor standbys, and whose
// members stop voting in a resize.
var lastWithoutRepair = []release.Version{release.V05}

func TestUpgradeWithResizesKeepsDataAndCatchesUp(t *testing.T) {
	release.EachOf(t, lastWithoutRepair, func(t *testing.T, r release.Release) {
		old, today := r.Program, cluster.Program(t)
		d := startWithData(t, old, 3)
		// This resize turns all votes into copies, and leaves the new member empty.
		d.start(old, 4)
		d.resizeOn(1)
		require.Less(t, d.nodes[4].metrics("keys")["keys"], len(d.values))

		d.whileWriting(func() {
			d.restart(today, 1)
			d.restart(today, 2)
			d.start(today, 5)
			d.resizeOn(3) // grows, on an old node
			d.restart(today, 3)
			d.kill(2)
			d.resizeOn(1) // shrinks, on a current node
			d.restart(today, 4)
		})
		d.requireCheapReads()

		d.whileWriting(func() {
			d.start(today, 2) // its directory has keys that were deleted since
			d.resizeOn(4)
			d.kill(1)
			d.resizeOn(5)
		})
		d.requireCheapReads()
	})
}

func TestReleasedNodeTakesSeatAfterCurrentResize(t *testing.T) {
	release.EachOf(t, lastWithoutRepair, func(t *testing.T, r release.Release) {
		old, today := r.Program, cluster.Program(t)
		d := startWithData(t, today, 2)
		d.whileWriting(func() {
			d.start(today, 3)
			d.resizeOn(1)
		})
		d.awaitCaughtUp()

		d.reset(old, 1)
		d.await(1, metrics{"keys": len(d.values)})
		d.requireData()
	})
}

func TestStandbyOfReleasedMembersBecomesReadyAndTakesSeat(t *testing.T) {
	release.EachOf(t, lastWithoutRepair, func(t *testing.T, r release.Release) {
		d := startWithData(t, r.Program, 3)
		d.start(cluster.Program(t), 4, "--standby")
		d.await(4, metrics{"has_seat": 0})

		d.kill(1)
		d.awaitMembers()
		d.await(4, metrics{"keys": len(d.values)})
		d.kill(2) // the quorum now needs the former standby
		d.requireData()
	})
}

// awaitCaughtUp waits until each member stores the live keys and nothing else.
func (d *dataCluster) awaitCaughtUp() {
	d.t.Helper()
	d.awaitOnAll(metrics{"slots_behind": 0, "keys": len(d.values), "records": len(d.values), `usage_ratio{limit="queue"}`: 0})
}

// requireCheapReads requires that all members catch up, and that reading all keys writes nothing
// once the doctor is satisfied.
func (d *dataCluster) requireCheapReads() {
	d.t.Helper()
	d.awaitCaughtUp()
	args := []string{"doctor", "--wait"}
	for number := range d.nodes {
		args = append(args, d.c.At(number))
	}
	out, errs, status := cluster.Command{Cookie: d.c.Cookie()}.Run(d.t, args...)
	require.Zero(d.t, status, out+errs)

	before := d.diskWrites()
	d.requireData()
	require.Equal(d.t, before, d.diskWrites())
}

// diskWrites returns the number of records that each node has written.
func (d *dataCluster) diskWrites() map[int]int {
	const name = "disk_writes_total"
	writes := make(map[int]int)
	for number, n := range d.nodes {
		writes[number] = n.metrics(name)[name]
		require.Positive(d.t, writes[number])
	}
	return writes
}
