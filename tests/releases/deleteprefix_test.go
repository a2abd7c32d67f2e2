package releases

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// These nodes neither delete in pages nor omit values.
func TestCommandDeletesAndListsOnReleasedNode(t *testing.T) {
	release.EachOf(t, release.Since(release.V04), func(t *testing.T, r release.Release) {
		c := cluster.New(t, cluster.Setup{Size: 1})
		c.StartProgram(r.Program, 1).Expect("cluster", cluster.ClusterLine(1, 1))
		kv := func(args ...string) string {
			args = append(append([]string{"kv"}, args...), "--timeout", "60s", "--at", c.At(1))
			out, errs, status := cluster.Command{Cookie: c.Cookie()}.Run(t, args...)
			require.Zero(t, status, errs)
			return out
		}
		for _, key := range []string{"app/1", "app/2", "other"} {
			kv("set", key, "value")
		}
		kv("set", "app/permanent", "value", "--permanent")
		kv("set", "app/expiring", "value", "--ttl", "1h")
		require.Equal(t, "2\n", kv("delete", "--prefix", "app/"))
		kv("delete", "app/expiring")
		require.Equal(t, "app/permanent\tpermanent\nother\tmutable\n", kv("list", "--ties"))
	})
}
