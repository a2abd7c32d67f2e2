package ergoext_test

import (
	"context"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/tests/support/leaks"
)

// server returns each request as its reply, except a function: it calls that and never replies.
type server struct{ gen.Server }

func (*server) HandleCall(_ *gen.ServerProcess, _ gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	if f, ok := request.(context.CancelFunc); ok {
		f()
		return nil, gen.ServerStatusIgnore
	}
	return request, gen.ServerStatusOK
}

func TestAbandonedCallsLeaveNothing(t *testing.T) {
	_, n, err := dist.Start(t.Context(), "remote@127.0.0.1", node.Options{System: node.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: "secret", EPMD: dist.EPMD{Off: true}})
	require.NoError(t, err)
	defer n.Stop()
	_, err = n.Spawn("server", gen.ProcessOptions{}, &server{})
	require.NoError(t, err)
	to, processes := gen.ProcessID{Name: "server", Node: n.Name()}, len(n.ProcessList())
	patient, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	leaks.Check(t, func() {
		for range 20 {
			ctx, cancel := context.WithCancel(patient)
			_, err := ergoext.Call(ctx, n, to, cancel)
			require.ErrorIs(t, err, context.Canceled)
		}
		a, err := ergoext.Call(patient, n, to, "echo")
		require.NoError(t, err)
		require.Equal(t, "echo", a.Term)
		_, err = ergoext.Call(patient, n, gen.ProcessID{Name: "absent", Node: n.Name()}, "echo")
		require.Error(t, err)
	})
	require.Len(t, n.ProcessList(), processes)
}
