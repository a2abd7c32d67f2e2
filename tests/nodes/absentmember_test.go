package nodes

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// absentMember is a cluster of three with a mutable key, whose third member is about to stop.
type absentMember struct {
	t     *testing.T
	c     *cluster.Cluster
	nodes map[int]*cluster.Shell
}

func startAbsentMember(t *testing.T, setup cluster.Setup) *absentMember {
	c := cluster.New(t, setup)
	a := &absentMember{t, c, map[int]*cluster.Shell{1: c.StartShell(1), 2: c.StartShell(2), 3: c.StartShell(3)}}
	for _, s := range a.nodes {
		s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
	}
	said, status := a.run(1, "put k 1 --mutable")
	require.Zero(t, status, said)
	return a
}

func (a *absentMember) run(at int, line string) (said string, status int) {
	return cluster.Ask(a.t, a.c, a.c.Cookie(), []int{at}, append(strings.Fields(line), "--timeout", "30s")...)
}

// swap swaps the key through a node, and returns the command's output and exit status.
func (a *absentMember) swap(at int) (said string, status int) {
	a.t.Helper()
	said, status = a.run(at, "get k -o json")
	require.Zero(a.t, status, said)
	_, rev, _ := strings.Cut(said, `"rev":"`)
	rev, _, _ = strings.Cut(rev, `"`)
	return a.run(at, "swap k 2 --rev "+rev)
}

func (a *absentMember) requireSwapped(at ...int) {
	a.t.Helper()
	for _, number := range at {
		said, status := a.swap(number)
		require.Zero(a.t, status, said)
	}
}

// restart stops nodes, and starts them again when all have stopped.
func (a *absentMember) restart(numbers ...int) {
	for _, number := range numbers {
		a.nodes[number].Exit()
	}
	for _, number := range numbers {
		a.nodes[number] = a.nodes[number].Restart()
	}
}

func TestSwapSucceedsAfterRestartsWhileMemberIsDown(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	a := startAbsentMember(t, cluster.Setup{Disk: t.TempDir()})
	a.requireSwapped(1, 2, 3)
	a.nodes[3].Kill()
	a.restart(1)
	a.requireSwapped(1)
	a.restart(1, 2)
	a.requireSwapped(1, 2)
}

// In-memory members have no marks, so the new node depends on what the others report.
func TestNewNodeSwapsWhileInMemoryMemberIsDown(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	a := startAbsentMember(t, cluster.Setup{})
	a.requireSwapped(1, 2)
	a.nodes[3].Kill()
	a.c.StartShell(4)
	a.requireSwapped(4)
}
