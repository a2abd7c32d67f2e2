package api_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestNameDoesNotReturnAfterAnotherProcessHadIt(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	first := apptest.Spawn(t, c.Node(0))
	first.Do(t, func(p *gen.ServerProcess) (etf.Term, error) { p.SetTrapExit(true); return nil, nil })
	require.NoError(t, c.Store(0).Register(ctx, "cart", first.Self()))

	c.Partition(0)
	storetest.HoldAndExit(t, c, 1, "cart")
	c.Heal()

	require.Equal(t, "name_conflict", expect.Receive(t, "the exit signal", first.Messages).(gen.MessageExit).Reason)
	_, err := c.Store(1).Whereis(ctx, "cart")
	require.ErrorIs(t, err, paxoskv.ErrNotFound)
}

func TestNameReturnsAfterBucketIsEmptied(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Buckets: map[string]sup.BucketOptions{"jobs": {Emptiable: true}}})
	jobs, ctx, p := c.Store(0).Bucket("jobs"), apptest.Context(t), apptest.Spawn(t, c.Node(0))
	require.NoError(t, jobs.Register(ctx, "name", p.Self()))
	require.NoError(t, jobs.Empty(ctx))
	storetest.AwaitName(t, jobs, "name", p.Self())
}

// Servers.Register asks for an envelope, in which a client of release 0.3 can decode only a pid.
func TestConflictWithoutHolderHasZeroPidInEnvelope(t *testing.T) {
	r := request.Register{Name: etf.Atom("cart"), Encoding: request.Encoding{Raw: true, Sealed: true}}
	message := r.Conflict("PaxosKV", etf.Pid{})
	require.IsType(t, etf.Pid{}, message.(etf.Tuple)[2].(etf.Tuple)[2])
	require.Equal(t, paxoskv.MessageNameConflict{Bucket: "PaxosKV", Name: etf.Atom("cart")}, paxoskv.DecodeMessage(r.Encoding.Seal(message)))
}

func TestCoreRecognizesKeysOfNames(t *testing.T) {
	t.Parallel()
	b := bucket.OfNode(apptest.Cluster(t, 1).Node(0)).Bucket(bucket.DefaultBucket)
	for _, c := range []struct {
		key    any
		isName bool
	}{
		{coord.NameKey("cart"), true},
		{coord.NameKey(etf.Tuple{1, 2}), true},
		{coord.SingletonKey("cart"), false},
		{etf.Atom("paxos_kv_names"), false},
		{etf.Tuple{etf.Atom("paxos_kv_names"), 1, 2}, false},
	} {
		key, err := b.Key(c.key)
		require.NoError(t, err)
		require.Equal(t, c.isName, paxos.IsName(key), term.Format(c.key))
	}
}
