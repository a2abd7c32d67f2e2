package nodes

import (
	"net/http"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// Too few members stay, but this one cannot take part in a handover, because its writes never end.
func TestMemberWithoutItsFilesStopsWithoutHandover(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	d := newDeployment(t, cluster.Setup{Disk: t.TempDir()})
	d.start(4)
	d.awaitReady(4)
	require.NoError(t, os.RemoveAll(d.Disk(3)))
	d.site(3).Says("/readyz?verbose", http.StatusServiceUnavailable, "was removed or moved")
	d.nodes[3].Expect("put pending yes", "{ok,yes}")
	d.nodes[2].Kill()
	require.NoError(t, d.nodes[3].Signal(syscall.SIGTERM))
	require.Equal(t, 1, d.nodes[3].Status())
	require.NotContains(t, d.nodes[3].Log(), "the handover timed out")
	d.start(2)
	d.awaitReady(1, 2)
	d.requireKeys(1)
}
