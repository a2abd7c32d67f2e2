package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// startTeams starts a node with the keys of two teams. One of shop is tied to one of billing.
func startTeams(t *testing.T, program string) (*cluster.Cluster, *cluster.Shell) {
	c := cluster.New(t, cluster.Setup{Size: 1})
	n := c.StartProgram(program, 1, "--size", "1")
	n.Expect("cluster", cluster.ClusterLine(1, 1))
	for _, line := range []string{"{billing,root} good", "{billing,plan} good --key {billing,root}", "{shop,limit} good --until +1h",
		"{shop,tied} good --key {billing,plan}"} {
		n.Expect("put "+line, "{ok,good}")
	}
	return c, n
}

func TestRestoreOfPrefixLeavesOtherKeys(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, n := startTeams(t, cluster.Program(t))
	cluster.Script(t, n, "put {shop,price} good --mutable", "{ok,good}", "put {billing,rate} good --mutable", "{ok,good}",
		"put {billing,deleted} good --mutable", "{ok,good}")
	whole, shop := cluster.OnFirst(t, c, 0, "", "backup"), cluster.OnFirst(t, c, 0, "", "backup", "--prefix", "{shop}")
	require.Equal(t, 3, strings.Count(shop, `"value":`), shop)
	swapOnFirst(t, c, "{billing,rate}", "newer", "PaxosKV")
	swapOnFirst(t, c, "{billing,plan}", "newer", "PaxosKV") // its tenure continues
	cluster.Script(t, n, "delete {billing,deleted}", "ok")
	billing := func() string { return cluster.OnFirst(t, c, 0, "", "keys", "--prefix", "{billing}", "-o", "json") }
	before := billing()

	for file, args := range map[string][]string{whole: {"restore", "--overwrite", "--prefix", "{shop}"}, shop: {"restore", "--overwrite"}} {
		swapOnFirst(t, c, "{shop,price}", "bad", "PaxosKV")
		cluster.Script(t, n, "delete {shop,tied}", "ok")
		require.Contains(t, cluster.OnFirst(t, c, 0, file, args...), restoreSummary(3, 0, 0))
		cluster.Script(t, n, "get {shop,price}", "{ok,good}", "get {shop,tied}", "{ok,good}")
		require.Equal(t, before, billing())
	}

	cluster.Script(t, n, "delete {billing,plan}", "ok", "put {billing,plan} other --key {billing,root}", "{ok,other}")
	n.Expect("get {shop,tied}", "{error,not_found}")
	for _, file := range []string{whole, shop} {
		require.Contains(t, cluster.OnFirst(t, c, 0, file, "restore", "--prefix", "{shop}"), restoreSummary(2, 0, 1))
	}
	require.Regexp(t, `no key.*{billing}`, cluster.OnFirst(t, c, 1, shop, "restore", "--prefix", "{billing}"))
	require.Regexp(t, `no key.*{typo}`, cluster.OnFirst(t, c, 0, "", "backup", "--prefix", "{typo}"))
}
