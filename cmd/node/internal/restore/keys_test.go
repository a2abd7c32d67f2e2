package restore

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// clusterOfFakes returns a cluster that tries one fake node per reply, in order.
func clusterOfFakes(t *testing.T, replies ...etf.Term) *remote.Cluster {
	client, nodes := remotetest.Start(t, replies...)
	c := &remote.Cluster{Client: client, Bucket: bucket.DefaultBucket, Timeout: time.Minute}
	c.SetNodes(nodes)
	return c
}

// A put of a restore moves to another node only with a fence for the attempt that it abandons.
func TestRestoreFencesAbandonedPut(t *testing.T) {
	t.Parallel()
	key, err := term.Encode(etf.Atom("k"))
	require.NoError(t, err)
	var fenced, unfenced atomic.Int32
	second := func(message etf.Term) etf.Term {
		if remotetest.HasOption(message, "earlier") {
			fenced.Add(1)
		} else {
			unfenced.Add(1)
		}
		return etf.Tuple{etf.Atom("ok"), etf.Atom("k"), remotetest.AnyRev, true, etf.List{}}
	}
	put := func(replies ...etf.Term) error {
		r := &restorer{cluster: clusterOfFakes(t, replies...)}
		_, err := r.putKey(t.Context(), key, key, []request.Option{request.OptUntil(1)})
		return err
	}
	require.NoError(t, put(remotetest.Windowed{}, remotetest.Windowed{Reply: second}))
	require.EqualValues(t, "indeterminate", request.ReasonOf(put(nil, second)), "nodes without windows")
	require.EqualValues(t, 1, fenced.Load())
	require.Zero(t, unfenced.Load())
}
