package remote

import (
	"sync"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// "paxoskv lock" reads other keys while Unlock reorders the nodes. The race detector checks the
// accesses.
func TestNodesMayChangeDuringRequests(t *testing.T) {
	t.Parallel()
	c := clusterOfFakes(t, true, true)
	nodes := c.Nodes()
	var requests sync.WaitGroup
	for _, preferred := range nodes {
		requests.Go(func() {
			_, err := c.Request(t.Context(), request.QuorumCall())
			assert.NoError(t, err)
		})
		c.prefer(func(node string) bool { return node == preferred })
	}
	requests.Wait()
	require.Equal(t, []string{nodes[1], nodes[0]}, c.Nodes())
}

func TestListingSkipsOldNodeOnlyForItself(t *testing.T) {
	t.Parallel()
	old := etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("unknown option {page,<<>>}")}}
	c := clusterOfFakes(t, old, etf.Tuple{etf.Atom("ok"), etf.List{"k"}, etf.Atom("done")})
	want := append(c.Nodes(), "added@127.0.0.1")
	require.NoError(t, c.List(t.Context(), false, func([]request.Entry) error {
		c.AddNodes([]status.Report{{Node: "added@127.0.0.1"}})
		require.Equal(t, want, c.Nodes())
		return nil
	}))
	require.Equal(t, want, c.Nodes())
}
