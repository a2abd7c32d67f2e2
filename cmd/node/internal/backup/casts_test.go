package backup

import (
	"bytes"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// A host takes the casts of one entity after the listing has passed them.
func TestBackupOmitsCastsThatRunMeanwhile(t *testing.T) {
	t.Parallel()
	taken, waiting := entitykey.Chunk{ID: "taken"}.Key(etf.Atom("jobs")), entitykey.Chunk{ID: "waiting"}.Key(etf.Atom("jobs"))
	c := oldClusterOfOne(t, false, func(r etf.Tuple) etf.Term {
		switch {
		case r[0] == etf.Atom("keys"):
			listed := etf.List{etf.Tuple{taken, 1, remotetest.AnyRev, etf.List{}}, etf.Tuple{waiting, 1, remotetest.AnyRev, etf.List{}}}
			return etf.Tuple{etf.Atom("ok"), listed, etf.Atom("done")}
		case remote.SameTerm(r[1], waiting):
			return etf.Tuple{etf.Atom("ok"), 1, remotetest.AnyRev, false, etf.List{}}
		}
		return remotetest.Error("not_found")
	})
	var out bytes.Buffer
	require.NoError(t, writeAll(t, c, &out))
	require.Contains(t, out.String(), "waiting")
	require.NotContains(t, out.String(), "taken")
	require.Contains(t, out.String(), `{"keys":1}`)
}
