package nodes

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// startWithSite starts a node with an HTTP server. It joins the nodes with lower numbers.
func startWithSite(t *testing.T, c *cluster.Cluster, number int, flags ...string) (*cluster.Shell, cluster.Site) {
	address := fmt.Sprintf("localhost:%d", ports.Free(t, 1)[0])
	return c.StartShell(number, append(flags, "--http", address)...), cluster.NewSite(t, "http://"+address)
}

// stopFirstNode stores a key in a persistent cluster of one, and stops its node. It returns in a
// later second than that of the bootstrap, so that a cluster ID drawn afterwards is younger.
func stopFirstNode(t *testing.T) *cluster.Cluster {
	c := cluster.New(t, cluster.Setup{Disk: t.TempDir()})
	first, site := startWithSite(t, c, 1, "--size", "1")
	site.Says("/readyz", http.StatusOK)
	bootstrapped := time.Now().Unix()
	first.Expect("put color red", "{ok,red}")
	require.Zero(t, first.Exit())
	expect.Eventually(t, "the next second", func() bool { return time.Now().Unix() > bootstrapped })
	return c
}

func TestJoinersWaitForTheirCluster(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := stopFirstNode(t)
	_, second := startWithSite(t, c, 2, "--no-bootstrap")
	third, thirdSite := startWithSite(t, c, 3, "--no-bootstrap")
	second.Says("/readyz?verbose", http.StatusServiceUnavailable, "only join", cluster.Name(1), "--no-bootstrap")
	found, _, _ := cluster.Doctor(t, nil, c, c.Cookie(), cluster.Addresses(c, 2, 3)...)
	require.Contains(t, strings.Join(found, "\n"), cluster.Name(2)+" and "+cluster.Name(3)+" may only join one")

	c.StartShell(1)
	second.Says("/readyz", http.StatusOK)
	thirdSite.Says("/readyz", http.StatusOK)
	third.Expect("get color", "{ok,red}")
}

func TestYoungerClusterIsNotReady(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := stopFirstNode(t)
	_, second := startWithSite(t, c, 2)
	_, third := startWithSite(t, c, 3)
	second.Says("/metrics", http.StatusOK, "paxoskv_has_quorum 1")
	third.Says("/metrics", http.StatusOK, "paxoskv_has_quorum 1")

	first, firstSite := startWithSite(t, c, 1, "--join", cluster.Name(2)+","+cluster.Name(3))
	for _, site := range []cluster.Site{second, third} {
		site.Says("/readyz?verbose", http.StatusServiceUnavailable, "[-] cluster: an older cluster", cluster.Name(1))
	}
	firstSite.Says("/metrics", http.StatusOK, "paxoskv_foreign_clusters 1")
	firstSite.Says("/readyz", http.StatusOK)
	found, _, _ := cluster.Doctor(t, nil, c, c.Cookie(), cluster.Addresses(c, 1, 2, 3)...)
	require.Regexp(t, "not ready.*older cluster on "+cluster.Name(1), strings.Join(found, "\n"))

	backup, status := cluster.Ask(t, c, c.Cookie(), []int{2}, "backup")
	require.Zero(t, status, backup)

	require.Zero(t, first.Exit())
	second.Says("/metrics", http.StatusOK, "paxoskv_peers_connected 1")
	second.Says("/readyz", http.StatusServiceUnavailable, "failed: cluster")

	// The operator keeps the younger cluster.
	require.NoError(t, os.RemoveAll(c.Disk(1)))
	c.StartShell(1, "--no-bootstrap")
	second.Says("/readyz", http.StatusOK)
	third.Says("/readyz", http.StatusOK)
}
