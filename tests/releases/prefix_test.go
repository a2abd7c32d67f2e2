//go:build unix

package releases

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// Members of release 0.3 or earlier neither filter nor sort, so a new node and the new command do
// that themselves.
func TestPrefixesWorkWithReleasedMembers(t *testing.T) {
	release.EachOf(t, release.Between(release.V01, release.V03), func(t *testing.T, r release.Release) {
		c := cluster.New(t, cluster.Setup{Size: 1})
		old := c.StartProgram(r.Program, 1)
		for _, key := range []string{`"a/2"`, `"b/1"`, `"a/10"`} {
			old.Expect("put "+key+" v", "{ok,v}")
		}
		require.Equal(t, "\"a/10\"\n\"a/2\"\n", cluster.OnFirst(t, c, 0, "", "keys", "--prefix", `"a/"`))

		kv, ctx := cluster.JoinAsSpare(t, c).WithPrefix("a/"), apptest.Context(t)
		var keys []any
		for e, err := range kv.Range(ctx) {
			require.NoError(t, err)
			keys = append(keys, e.Key)
		}
		require.Equal(t, []any{"a/10", "a/2"}, keys)

		events, err := kv.WatchAll(ctx)
		require.NoError(t, err)
		next := func() paxoskv.Event { return expect.Receive(t, "an event", events) }
		require.ElementsMatch(t, keys, []any{next().Key, next().Key})
		require.Equal(t, paxoskv.Current, next().Kind)
		cluster.Script(t, old, `put "b/2" v`, "{ok,v}", `put "a/3" v`, "{ok,v}")
		require.Equal(t, "a/3", next().Key)
	})
}
