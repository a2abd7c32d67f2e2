package releases

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// Release 0.6 refuses writes on a full volume, and release 0.5 stops. Another program then takes
// the space that is left.
func TestVolumeThatReleaseHasFilledConverts(t *testing.T) {
	parts.Need(t, parts.Network)
	release.EachOf(t, []release.Version{release.V05, release.V06}, func(t *testing.T, r release.Release) {
		volume := t.TempDir()
		mounted := cluster.MountVolume(t, volume, 24)
		d := &dataCluster{t: t, values: make(map[string]string), c: cluster.New(t, cluster.Setup{Size: 1, Disk: volume,
			Machine: func(int) (string, spawn.Starter) { return "127.0.0.1", mounted }})}
		d.nodes = map[int]dataNode{1: d.launch(r.Program, 1)}
		d.awaitMembers()
		for i := 0; ; i++ {
			key, value := fmt.Sprint("data/", i*7919%10007), strings.Repeat(fmt.Sprint(i%10), 50_000)
			if status, _ := d.nodes[1].requestOnce(http.MethodPut, "/v1/kv/"+key+"?timeout=50s", value); status != http.StatusCreated {
				break
			}
			d.values[key] = value
		}
		require.Greater(t, len(d.values), 150)
		d.nodes[1].Kill()
		require.ErrorIs(t, mounted.Do(func() error {
			return os.WriteFile(filepath.Join(volume, "other"), make([]byte, 24<<20), 0o600)
		}), unix.ENOSPC)

		d.nodes[1] = d.launch(cluster.Program(t), 1)
		for key, value := range d.values {
			status, text := d.nodes[1].request(http.MethodGet, "/v1/kv/"+key, "")
			require.True(t, text == value, "%s: status %d", key, status)
		}
		status, text := d.nodes[1].request(http.MethodDelete, "/v1/kv/data/0", "")
		require.Equal(t, http.StatusNoContent, status, text)
	})
}
