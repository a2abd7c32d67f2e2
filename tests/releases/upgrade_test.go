package releases

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// TestRollingUpgradeKeepsServing replaces the nodes of each release by current ones, one at a time
// while puts continue, and downgrades one of them on the way. The commands of both versions run at
// each step.
func TestRollingUpgradeKeepsServing(t *testing.T) { release.Each(t, upgradeFrom) }

func upgradeFrom(t *testing.T, r release.Release) {
	old, today := r.Program, cluster.Program(t)
	formatChanged := diskFormat(t, r) != diskFormat(t, release.Current())
	for name, disk := range map[string]string{"in memory": "", "with disks": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startUpgrade(t, old, cluster.Setup{Disk: disk})
			u.wipeOnDowngrade = disk != "" && formatChanged
			for _, to := range []struct {
				number  int
				program string
			}{{2, today}, {1, today}, {1, old}, {3, today}} {
				u.replace(to.number, to.program, old, today)
			}
			u.end()
		})
	}
}

// diskFormat returns the number of the disk format that a version writes.
func diskFormat(t *testing.T, r release.Release) string {
	t.Helper()
	format := regexp.MustCompile(`(?m)^\tformat += (\d+)$`).FindStringSubmatch(r.Read(t, "internal/disk/disk.go"))
	require.NotNil(t, format, "the constant format in %s", r.Source)
	return format[1]
}

// upgrading is a cluster of three nodes that get other programs.
type upgrading struct {
	*cluster.Putting[*cluster.Shell]
	c     *cluster.Cluster
	steps int
	// wipeOnDowngrade is set if the old version cannot read the current disk format.
	wipeOnDowngrade bool
}

func startUpgrade(t *testing.T, program string, o cluster.Setup) *upgrading {
	u := &upgrading{c: cluster.New(t, o)}
	var nodes []*cluster.Shell
	for number := 1; number <= 3; number++ {
		nodes = append(nodes, u.c.StartProgram(program, number))
	}
	for _, s := range nodes {
		s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
	}
	cluster.Script(t, nodes[0], "put stays {v,1}", "{ok,{v,1}}", "put later v until +1h", "{ok,v}")
	u.Putting = cluster.StartPutting(t, nodes...)
	return u
}

// replace gives a node another program. What is tied to it, or to one of its processes,
// goes, and nothing else.
func (u *upgrading) replace(number int, program string, all ...string) {
	u.steps++
	key := func(what string) string { return fmt.Sprint(what, u.steps) }
	old, other := u.Nodes[number], u.Nodes[number%3+1]
	cluster.Script(u.T, other,
		"put "+key("process")+" v pid "+cluster.ValueOf(u.T, other, "spawn"), "{ok,v}",
		"put "+key("node")+" v node "+other.Name, "{ok,v}",
		"put "+key("ended")+" v pid "+cluster.ValueOf(u.T, old, "spawn"), "{ok,v}",
		"put "+key("left")+" v node "+old.Name, "{ok,v}")
	u.Putting.Replace(number, func() *cluster.Shell {
		if u.wipeOnDowngrade && program != all[len(all)-1] {
			require.NoError(u.T, os.RemoveAll(u.c.Disk(number)))
		}
		s := u.c.StartProgram(program, number)
		s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		for _, asked := range all {
			u.well(asked)
		}
		return s
	})
	for _, s := range u.Nodes {
		cluster.Script(u.T, s, "get stays", "{ok,{v,1}}", "get later", "{ok,v}", "get "+key("process"), "{ok,v}", "get "+key("node"), "{ok,v}")
		s.Expect("get "+key("ended"), "{error,not_found}")
		s.Expect("get "+key("left"), "{error,not_found}")
		cluster.Script(u.T, s, "put "+key("soon")+s.Name[:5]+" v until +500ms", "{ok,v}")
	}
	for _, s := range u.Nodes {
		for _, by := range u.Nodes {
			s.Expect("get "+key("soon")+by.Name[:5], "{error,not_found}")
		}
	}
}

// well waits until a program has nothing to say but that the releases differ, and uses the cluster
// by its commands.
func (u *upgrading) well(program string) {
	expect.Eventually(u.T, "the doctor is content", func() (bool, any) {
		out, _, _ := cluster.Command{Program: program, Cookie: u.c.Cookie()}.Run(u.T, append([]string{"doctor"}, cluster.Addresses(u.c, 1, 2, 3)...)...)
		said, _, _ := strings.Cut(out, "\n\n")
		return !slices.ContainsFunc(strings.Split(said, "\n"), func(line string) bool {
			return !strings.HasPrefix(line, "all is well: 3 nodes, a quorum of 3 seats") && !strings.HasPrefix(line, "notice: the release differs")
		}), out
	})
	for i, c := range []struct{ command, want string }{
		{"status", "true"}, {"members", "node3@"}, {"get stays", "{v,1}"}, {"put stays other", "{v,1}"},
		{"keys", "stays"}, {"info stays", "live"}, {"resize 3", "ok"},
	} {
		number := 1 + (i+u.steps)%3
		out, _, _ := cluster.Command{Program: program, Cookie: u.c.Cookie()}.Run(u.T, append(strings.Fields(c.command), "--at", u.c.At(number))...)
		require.Contains(u.T, out, c.want, "%s at %d", c.command, number)
	}
}

// end looks for all that was put, and for lines in the logs that would alarm who upgrades. A node
// with a disk says that it has no quorum, until it is connected.
func (u *upgrading) end() {
	u.Putting.End()
	u.Check(u.Nodes[1], u.Nodes[2], u.Nodes[3])
	for _, s := range u.Nodes {
		for line := range strings.Lines(s.Log()) {
			if !strings.Contains(line, "no quorum; missing members") {
				require.NotRegexp(u.T, "level=(WARN|ERROR)", line)
			}
		}
	}
}
