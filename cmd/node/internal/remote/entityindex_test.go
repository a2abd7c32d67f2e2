package remote

import (
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

func TestMarkIndexStaleRepeatsUndecidableSwap(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		undecidable, swaps int32
		err                error
	}{
		"once":   {1, 2, nil},
		"always": {100, maxWriteAttempts, errIndeterminate},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var swaps atomic.Int32
			rev := etf.Tuple{1, []byte("n"), 1}
			cluster := clusterOfFakes(t, remotetest.Windowed{Reply: func(message etf.Term) etf.Term {
				if message.(etf.Tuple)[0] != etf.Atom("swap") {
					return etf.Tuple{etf.Atom("ok"), entitykey.Stale, rev, false}
				}
				if swaps.Add(1) <= c.undecidable {
					return etf.Tuple{etf.Atom("error"), etf.Atom("undecidable")}
				}
				return etf.Tuple{etf.Atom("ok"), entitykey.Stale, rev}
			}})
			require.Equal(t, c.err, cluster.MarkIndexStale(t.Context(), "timers"))
			require.Equal(t, c.swaps, swaps.Load())
		})
	}
}
