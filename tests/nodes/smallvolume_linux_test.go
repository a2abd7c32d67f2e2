package nodes

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

const longValueBytes = 1_000_000

// filling describes the volumes of a fullCluster and its values.
type filling struct{ megabytes, longValues, shortValueBytes int }

var mostlyLongValues = filling{megabytes: 8, longValues: 3, shortValueBytes: 20_000}

// fullCluster has three members on equal volumes. Long values were put first, and short ones have
// filled the rest.
type fullCluster struct {
	*cluster.Cluster
	t       *testing.T
	nodes   []*cluster.Node
	volumes map[int]spawn.Starter
	root    string
	// long and short have the entries by their keys.
	long, short map[string]cluster.Result
}

// startOnVolumes returns a fullCluster that has no keys yet.
func startOnVolumes(t *testing.T, megabytes int) *fullCluster {
	c := &fullCluster{t: t, root: t.TempDir(), volumes: map[int]spawn.Starter{},
		long: map[string]cluster.Result{}, short: map[string]cluster.Result{}}
	for number := 1; number <= 3; number++ {
		c.volumes[number] = cluster.MountVolume(t, c.root, megabytes)
	}
	c.Cluster, c.nodes = cluster.Start(t, 3, cluster.Setup{Disk: c.root, Silence: expect.ProductSilence,
		Machine: func(number int) (string, spawn.Starter) { return "127.0.0.1", c.volumes[number] }})
	return c
}

func startFullCluster(t *testing.T, f filling) *fullCluster {
	parts.Long(t)
	parts.Need(t, parts.Network)
	t.Parallel()
	c := startOnVolumes(t, f.megabytes)
	for i := range f.longValues {
		c.long[fmt.Sprint("long", i)] = c.awaitPut(fmt.Sprint("long", i), longValueBytes)
	}
	// A refusal can be transient, until the disks are measured again, which happens each second.
	lastPut := time.Now()
	expect.Eventually(t, "the cluster is full", func() bool {
		for {
			key := fmt.Sprintf("short%04d", len(c.short))
			r, err := c.put(key, f.shortValueBytes)
			if err != nil {
				return len(c.short) >= 100 && time.Since(lastPut) > time.Second
			}
			c.short[key], lastPut = r, time.Now()
		}
	})
	return c
}

// put returns an error only if the cluster is full.
func (c *fullCluster) put(key string, length int) (cluster.Result, error) {
	r, _, err := cluster.Settle(c.nodes[0], key, make([]byte, length), cluster.Options{Mutable: true})
	if !errors.Is(err, paxoskv.ErrFull) {
		require.NoError(c.t, err)
	}
	return r, err
}

func (c *fullCluster) awaitPut(key string, length int) (r cluster.Result) {
	expect.Eventually(c.t, "there is room for "+key, func() bool {
		var err error
		r, err = c.put(key, length)
		return err == nil
	})
	return r
}

// available returns the free bytes of a member's volume.
func (c *fullCluster) available(number int) int {
	var stat unix.Statfs_t
	require.NoError(c.t, c.volumes[number].Do(func() error { return unix.Statfs(c.root, &stat) }))
	return int(stat.Bavail) * int(stat.Bsize)
}

func TestMemberOfFullClusterIsReplacedOnEqualVolume(t *testing.T) {
	c := startFullCluster(t, mostlyLongValues)
	c.nodes[2].Kill()
	require.NoError(t, c.volumes[3].Do(func() error { return os.RemoveAll(c.Disk(3)) }))
	before := c.nodes[0].Cluster().Epoch
	c.nodes[2] = c.nodes[2].Restart()
	expect.Eventually(t, "the replacement has the seat", func() bool { return c.nodes[2].Cluster().Epoch > before })
	c.WaitReady(c.nodes...)
	c.nodes[0].Kill()
	for key, r := range c.long {
		cluster.Holds(t, c.nodes[2:], key, r)
	}
}

func TestDeletesReturnSpaceThatLongValuesCanUse(t *testing.T) {
	c := startFullCluster(t, mostlyLongValues)
	before := c.available(1)
	for key, r := range c.short {
		if !strings.HasSuffix(key, "0") { // so that each segment keeps some values
			require.NoError(t, c.nodes[0].Delete(key, r.Rev))
		}
	}
	require.NoError(t, c.nodes[0].Delete("long0", c.long["long0"].Rev))
	expect.Eventually(t, "the file system has more space", func() (bool, any) {
		return c.available(1) > before+longValueBytes, c.available(1)
	})

	r := c.awaitPut("long3", longValueBytes)
	for i := 4; ; i++ {
		if _, err := c.put(fmt.Sprint("long", i), longValueBytes); err != nil {
			break
		}
	}
	for _, n := range c.nodes {
		cluster.Holds(t, []*cluster.Node{n}, "long3", r)
		require.NotContains(t, n.Log(), "reserve is exhausted")
	}
	require.NoError(t, c.nodes[0].Delete("long3", r.Rev))
}
