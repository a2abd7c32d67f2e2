package app_test

import (
	"fmt"
	"math"
	"math/big"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestStoreKeepsExactTermsOnStartNode(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	start := func(name string, apps ...gen.ApplicationBehavior) node.Node {
		n, err := dist.StartNode(name+"@127.0.0.1", "secret", node.Options{StaticRoutesOnly: true, Applications: apps})
		require.NoError(t, err)
		t.Cleanup(n.Stop)
		return n
	}
	a, b, client := start("a", app.New(app.Options{Size: 2, InMemory: true})), start("b", app.New(app.Options{Size: 2, InMemory: true})), start("client")
	for _, n := range []node.Node{b, client} {
		require.NoError(t, n.AddStaticRoutePort(a.Name(), a.Env(dist.EnvKey).(*dist.Wire).Port(), node.RouteOptions{}))
	}
	require.NoError(t, b.Connect(a.Name()))
	kv, err := paxoskv.Of(b)
	require.NoError(t, err)
	require.NoError(t, kv.WaitForQuorum(apptest.Context(t)))

	actor := apptest.Spawn(t, client)
	call := func(server string, request ...etf.Term) etf.Term {
		return actor.Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
			return p.Call(gen.ProcessID{Name: server, Node: a.Name()}, etf.Tuple(request))
		})
	}
	for i, exact := range []any{ // ergo's codec rejects or alters each of these
		term.Map{{Key: []byte("binary"), Value: 1}},
		term.Map{{Key: etf.Tuple{1}, Value: 1}},
		term.Bitstring{Bytes: []byte{0xa0}, Bits: 3},
		etf.ListImproper{1, 2},
		new(big.Int).Sub(big.NewInt(math.MinInt64), big.NewInt(1)),
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			chosen := etf.Tuple{etf.Atom("ok"), exact}
			require.Equal(t, chosen, call("PaxosKV.Proposer", etf.Atom("put"), exact, exact, etf.List{}))
			require.Equal(t, chosen, call("PaxosKV.Learner", etf.Atom("get"), exact, etf.List{}))
			e, err := kv.Get(apptest.Context(t), exact)
			require.NoError(t, err)
			require.Equal(t, exact, e.Value)
		})
	}
}
