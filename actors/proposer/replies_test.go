package proposer_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// A reply that is lost for another reason than its size is not replaced by busy. That would deny a
// lock that was granted, and count as overload.
func TestLostSmallReplyIsNotReplaced(t *testing.T) {
	t.Parallel()
	n := apptest.Cluster(t, 1).Node(0)
	stats := &bucket.OfNode(n).Driver.Stats
	sender, err := n.Spawn("", ergoext.IdleOptions, &ergoext.Idle{})
	require.NoError(t, err)
	exited := sender.Self()
	exited.ID += 1 << 20
	call := request.BallotClockCall()
	server := gen.ProcessID{Name: call.Server(bucket.DefaultBucket), Node: n.Name()}
	dropped := stats.Dropped.Load()

	require.NoError(t, sender.Send(server, etf.Tuple{etf.Atom("$gen_call"), etf.Tuple{exited, n.MakeRef()}, call.Term()}))
	_, err = ergoext.Call(apptest.Context(t), n, server, call.Term()) // the actor answers these requests in order
	require.NoError(t, err)
	require.Zero(t, stats.Busy.Load())
	require.Equal(t, dropped+1, stats.Dropped.Load())
}
