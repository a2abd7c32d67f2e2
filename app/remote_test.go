package app_test

import (
	"context"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// server replies to one specific request only.
type server struct{ gen.Server }

func (*server) HandleCall(_ *gen.ServerProcess, _ gen.ServerFrom, m etf.Term) (etf.Term, gen.ServerStatus) {
	if m == etf.Atom("ping") {
		return etf.Atom("pong"), gen.ServerStatusOK
	}
	return nil, gen.ServerStatusIgnore
}

func TestRemoteCallWorksOutsideActors(t *testing.T) {
	t.Parallel()
	n := apptest.Node(t)
	_, err := n.Spawn("s", gen.ProcessOptions{}, &server{})
	require.NoError(t, err)
	to := gen.ProcessID{Name: "s", Node: n.Name()}

	ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
	defer cancel()
	a, err := ergoext.Call(ctx, n, to, etf.Atom("ping"))
	require.NoError(t, err)
	require.Equal(t, etf.Atom("pong"), a.Term)
	require.False(t, a.Came.Before(a.Asked))
	ahead, doubt := a.Ahead(a.Asked.Add(time.Hour).UnixMicro())
	require.InDelta(t, time.Hour, ahead, float64(doubt+time.Microsecond), "a clock that is an hour ahead")

	began := time.Now()
	time.AfterFunc(50*time.Millisecond, cancel)
	_, err = ergoext.Call(ctx, n, to, etf.Atom("silence"))
	require.ErrorIs(t, err, context.Canceled)
	require.Less(t, time.Since(began), expect.Timeout/2, "it does not wait for the deadline")
}
