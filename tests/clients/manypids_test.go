package clients

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Processes put a key each, and then end all at once, by themselves or with their node: all keys
// are erased, and nothing is left behind.
func TestMassExitOfErlangProcessesErasesAllKeys(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	const count = 10_000
	_, nodes, network := erlclient.StartCluster(t)
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		e := erlclient.StartTies(t, o, "many"+o.Release+"@127.0.0.1", nodes, network)
		tag := "erlang" + o.Release
		var before []uint64
		for _, n := range nodes {
			before = append(before, n.Retained().Downs)
		}
		e.Eval("Ps = ties:many(%d, %s, %s, 1), ok", count, erlclient.Servers(nodes), tag)
		for i, n := range nodes {
			expect.Eventually(t, n.Name+" holds all keys", func() (bool, any) {
				held := n.Retained()
				return held.Ties == count && held.Watched == uint64(count), held
			})
			require.Equal(t, before[i], n.Retained().Downs, "nobody has ended")
		}
		if o.Release == "25" {
			e.Eval("ties:stop(Ps, {bye, [now]}), ok")
		} else {
			e.Kill()
		}
		cluster.NothingLeft(t, nodes)
		for i, n := range nodes {
			// If others have already erased a key, its process is not monitored any more when
			// it ends.
			require.LessOrEqual(t, n.Retained().Downs-before[i], uint64(count), "%s was told of none twice", n.Name)
			for key := i + 1; key <= count; key += count / 50 {
				_, err := n.Get(etf.Tuple{cluster.Atom("%s", tag), key})
				require.ErrorIs(t, err, paxoskv.ErrNotFound, "%d on %s", key, n.Name)
			}
		}
	})
}
