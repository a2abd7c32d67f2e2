package restore

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

func TestInterruptedRestoreMarksIndexAsStale(t *testing.T) {
	t.Parallel()
	file, err := archive.Read(strings.NewReader(`{"key":"{paxos_kv_entity,a,<<1>>}","value":"{idle,1}","bucket":"PaxosKV"} {"keys":1}`))
	require.NoError(t, err)
	defer file.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var marked atomic.Bool
	member := remotetest.SoleMember(t, false, func(r etf.Tuple) etf.Term {
		switch {
		case !remote.SameTerm(r[1], entitykey.IndexKey(etf.Atom("a"))):
			interrupt()
			return remotetest.Error("indeterminate")
		case r[0] == etf.Atom("get"):
			return remotetest.Error("not_found")
		}
		marked.Store(ctx.Err() != nil && remote.SameTerm(r[2], entitykey.Stale))
		return etf.Tuple{etf.Atom("ok"), entitykey.Stale}
	})
	o := Options{Notify: func(text string) { t.Error(text) }, Warn: func(err error) { t.Error(err) }}
	_, err = Run(ctx, clusterOfFakes(t, member), file, o)
	require.ErrorContains(t, err, "after 0 keys")
	require.True(t, marked.Load())
}
