package releases

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The tombstones of longKeys keys take a quarter of a small volume, which is more than their share.
const (
	smallVolumeMegabytes = 6
	longKeys             = 48
	longKeyBytes         = smallVolumeMegabytes << 20 / 4 / longKeys
)

// startOnSmallVolume is startWithData for three members with their own programs. The first one has
// a small volume.
func startOnSmallVolume(t *testing.T, programs ...string) *dataCluster {
	root := t.TempDir()
	mounted := cluster.MountVolume(t, root, smallVolumeMegabytes)
	machine := func(number int) (string, spawn.Starter) {
		if number == 1 {
			return "127.0.0.1", mounted
		}
		return "127.0.0.1", spawn.Main()
	}
	d := &dataCluster{t: t, c: cluster.New(t, cluster.Setup{Disk: root, Machine: machine}),
		nodes: make(map[int]dataNode), values: make(map[string]string)}
	for i, program := range programs {
		d.nodes[i+1] = d.launch(program, i+1)
	}
	d.awaitMembers()
	d.write(2 * changeDelay)
	return d
}

// leaveTombstones deletes and changes keys that an absent member has, and then creates and deletes
// the long keys.
func (d *dataCluster) leaveTombstones() {
	d.t.Helper()
	d.write(changeDelay)
	for i := range longKeys {
		path := fmt.Sprint("/v1/kv/long/", i, strings.Repeat("-", longKeyBytes))
		status, text := d.nodes[1].request(http.MethodPut, path, "v")
		require.Equal(d.t, http.StatusCreated, status, "%.200s", text)
		status, text = d.nodes[1].request(http.MethodDelete, path, "")
		require.Equal(d.t, http.StatusNoContent, status, "%.200s", text)
	}
}

// requireDataWithThird reads all keys, and again from the quorum of the second and third member.
func (d *dataCluster) requireDataWithThird() {
	d.t.Helper()
	d.awaitMembers()
	d.requireData()
	d.kill(1)
	d.requireData()
}

// The member still has the deleted keys in its directory, and the others have no tombstones for
// them.
func TestReleasedMemberReturnsToVacatedSeatWithoutDeletedKeys(t *testing.T) {
	parts.Need(t, parts.Network)
	release.EachOf(t, []release.Version{release.V06}, func(t *testing.T, r release.Release) {
		current := cluster.Program(t)
		for name, returning := range map[string]string{"unchanged": r.Program, "upgraded": current} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				d := startOnSmallVolume(t, current, current, r.Program)
				epoch := d.nodes[1].metrics("cluster_epoch")["cluster_epoch"]
				d.kill(3)
				d.leaveTombstones()
				d.awaitOnAll(metrics{"cluster_epoch": epoch + 1, "cluster_size": 3, "tombstones": 0})
				d.start(returning, 3)
				d.requireDataWithThird()
			})
		}
	})
}

// Only a quorum of upgraded members vacates a seat. This cluster must keep the seat and serve, and
// collect the tombstones after the return.
func TestReleasedMemberServesWhileAnotherStaysDown(t *testing.T) {
	parts.Need(t, parts.Network)
	release.EachOf(t, []release.Version{release.V06}, func(t *testing.T, r release.Release) {
		current := cluster.Program(t)
		d := startOnSmallVolume(t, current, r.Program, current)
		epoch := d.nodes[1].metrics("cluster_epoch")
		d.kill(3)
		d.leaveTombstones()
		d.write(changeDelay)
		d.requireData()
		d.start(current, 3)
		d.awaitOnAll(metrics{"tombstones": 0})
		d.awaitOnAll(epoch)
		d.requireDataWithThird()
	})
}
