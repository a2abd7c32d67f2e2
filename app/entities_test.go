package app_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// exchanger is an entity that saves each request, and returns the previous one.
type exchanger struct{ gen.Server }

func (*exchanger) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	var previous any = 0
	if err := entity.Load(p, &previous); err != nil {
		return nil, err
	}
	return previous, entity.Save(p, request)
}

func TestEntitiesWorkOnEveryKindOfNode(t *testing.T) {
	t.Parallel()
	onEveryKind(t, func(t *testing.T, k kind) {
		exchangers := entity.Kind{Name: "exchangers", Actor: new(exchanger)}
		var nodes []host
		for range 3 {
			h := k.host(t, app.New(app.Options{InMemory: true}), apptest.Application("mine", apptest.Supervisor(exchangers.Host())))
			for _, other := range nodes {
				h.connect(t, other)
			}
			nodes = append(nodes, h)
		}
		for _, h := range nodes {
			expect.Eventually(t, "the node knows all hosts", func() bool { return len(exchangers.Hosts(h)) == 3 })
		}
		// ergo's codec cannot carry this term.
		awkward := term.Map{{Key: []byte("key"), Value: etf.ListImproper{1, 2}}}
		var previous any
		for _, h := range nodes {
			require.NoError(t, exchangers.Call(apptest.Context(t), h, "a", awkward, &previous))
		}
		require.Equal(t, awkward, previous)

		pid, err := exchangers.Start(apptest.Context(t), nodes[0], "a")
		require.NoError(t, err)
		var others []host
		for _, h := range nodes {
			if h.Name() == string(pid.Node) {
				require.NoError(t, h.store(t).Close())
			} else {
				others = append(others, h)
			}
		}
		require.NoError(t, exchangers.Call(apptest.Context(t), others[0], "a", 7, &previous))
		require.Equal(t, awkward, previous)

		reply := apptest.Spawn(t, others[0]).Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
			return p.Call(gen.ProcessID{Name: exchangers.Name, Node: others[1].Name()}, etf.Tuple{etf.Atom("call"), []byte("a"), 8})
		})
		require.Equal(t, "{ok,7}", term.Format(reply))
	})
}
