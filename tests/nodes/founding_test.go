package nodes

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// Nodes without disks are restarted one after the other with another cookie. Two of three
// would be a new cluster, and the third one holds all keys. Neither of them was told of it: it
// is the one that keeps trying to connect.
func TestCookieMismatchBlocksBootstrap(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := cluster.New(t, cluster.Setup{})
	s := cluster.StartShells(t, c, 1, 2, 3)
	cluster.Script(t, s[0], "put precious thing", "{ok,thing}")
	restart := func(flags ...string) {
		for i := range 2 {
			s[i].Kill()
			s[i] = c.StartShell(i+1, flags...)
		}
	}

	restart("--cookie", "another")
	said, status := cluster.Ask(t, c, "another", []int{1, 2}, "get", "precious", "--timeout", "5s") // far longer than a bootstrap takes
	require.Equal(t, 4, status, said)
	for _, n := range s[:2] {
		said, status := cluster.Ask(t, c, "another", []int{n.Number}, "status")
		require.Equal(t, 4, status)
		expect.Logged(t, n, `cluster's data" peer=`+s[2].Name)
		require.Contains(t, said, "cluster's data: "+s[2].Name+" (")
		for _, what := range []string{said, n.Log()} {
			require.Contains(t, what, "wrong cookie")
			require.Contains(t, what, "match the nodes' cookies")
			require.Contains(t, what, "--ignore-refusals")
		}
	}
	restart()
	s[0].Expect("get precious no_quorum return", "{ok,thing}")

	restart("--cookie", "another", "--ignore-refusals")
	s[1].Expect("get precious no_quorum return", "{error,not_found}")
}
