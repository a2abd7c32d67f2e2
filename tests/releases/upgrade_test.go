package releases

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// TestRollingUpgradeKeepsServing replaces the nodes of the last release by current ones, one at a
// time while puts continue, and downgrades one of them on the way. The commands of both versions
// run at each step, and no key may be lost. An in-memory node of the release has default options.
func TestRollingUpgradeKeepsServing(t *testing.T) {
	t.Parallel()
	old, today := release.Build(t).Program, cluster.Program(t)
	for name, disk := range map[string]string{"in memory": "", "with disks": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startUpgrade(t, old, cluster.Setup{Disk: disk})
			for _, to := range []struct {
				number  int
				program string
			}{{2, today}, {1, today}, {1, old}, {3, today}, {1, today}} {
				u.replace(to.number, to.program, old, today)
			}
			u.end()
		})
	}
}

// upgrading is a cluster of three nodes that get other programs.
type upgrading struct {
	*cluster.Putting[pacedNode]
	c     *cluster.Cluster
	steps int
	// old is the program of the release.
	old      string
	hasDisks bool
	// isFast selects the full rate of puts, while a node is killed and rejoins.
	isFast atomic.Bool
}

// pacedNode is a node whose client pauses before a put unless isFast is set. The checks take most
// of the time of an upgrade, and at the full rate they would have to list thousands of keys.
type pacedNode struct {
	*cluster.Shell
	isFast *atomic.Bool
}

func (n pacedNode) Put(key, value any, opts ...cluster.Options) (cluster.Result, error) {
	if !n.isFast.Load() {
		time.Sleep(50 * time.Millisecond)
	}
	return n.Shell.Put(key, value, opts...)
}

func (u *upgrading) start(program string, number int) pacedNode {
	var flags []string
	if !u.hasDisks && program != u.old {
		flags = []string{"--in-memory"}
	}
	return pacedNode{u.c.StartProgram(program, number, flags...), &u.isFast}
}

func startUpgrade(t *testing.T, program string, o cluster.Setup) *upgrading {
	u := &upgrading{c: cluster.New(t, o), old: program, hasDisks: o.Disk != ""}
	var nodes []pacedNode
	for number := 1; number <= 3; number++ {
		nodes = append(nodes, u.start(program, number))
	}
	for _, s := range nodes {
		s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
	}
	cluster.Script(t, nodes[0].Shell, "put stays {v,1}", "{ok,{v,1}}", "put later v until +1h", "{ok,v}")
	u.Putting = cluster.StartPutting(t, nodes...)
	return u
}

// replace gives a node another program. What is tied to it, or to one of its processes,
// goes, and nothing else.
func (u *upgrading) replace(number int, program string, all ...string) {
	u.steps++
	key := func(what string) string { return fmt.Sprint(what, u.steps) }
	old, other := u.Nodes[number].Shell, u.Nodes[number%3+1].Shell
	cluster.Script(u.T, other,
		"put "+key("process")+" v pid "+cluster.ValueOf(u.T, other, "spawn"), "{ok,v}",
		"put "+key("node")+" v node "+other.Name, "{ok,v}",
		"put "+key("ended")+" v pid "+cluster.ValueOf(u.T, old, "spawn"), "{ok,v}",
		"put "+key("left")+" v node "+old.Name, "{ok,v}")
	u.isFast.Store(true)
	u.Progress(10)
	u.Putting.Replace(number, func() pacedNode {
		if u.hasDisks && program == u.old { // a downgrade resets the directory
			require.NoError(u.T, os.RemoveAll(u.c.Disk(number)))
		}
		s := u.start(program, number)
		s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		u.Progress(10)
		u.isFast.Store(false)
		u.awaitHealthy(all)
		for _, asked := range all {
			u.runCommands(asked)
		}
		return s
	})
	for _, s := range u.Nodes {
		cluster.Script(u.T, s.Shell, "get stays", "{ok,{v,1}}", "get later", "{ok,v}", "get "+key("process"), "{ok,v}", "get "+key("node"), "{ok,v}")
		s.Expect("get "+key("ended"), "{error,not_found}")
		s.Expect("get "+key("left"), "{error,not_found}")
		cluster.Script(u.T, s.Shell, "put "+key("soon")+s.Name[:5]+" v until +500ms", "{ok,v}")
	}
	for _, s := range u.Nodes {
		for _, by := range u.Nodes {
			s.Expect("get "+key("soon")+by.Name[:5], "{error,not_found}")
		}
	}
}

// awaitHealthy waits until the doctor of each program reports at most that the releases differ.
// They run concurrently, because a doctor waits before it confirms a finding.
func (u *upgrading) awaitHealthy(programs []string) {
	args := append([]string{"doctor"}, cluster.Addresses(u.c, 1, 2, 3)...)
	expect.Eventually(u.T, "a healthy cluster", func() (bool, any) {
		reports := make([]string, len(programs))
		var doctors sync.WaitGroup
		for i, program := range programs {
			doctors.Go(func() {
				reports[i], _, _ = cluster.Command{Program: program, Cookie: u.c.Cookie()}.Run(u.T, args...)
			})
		}
		doctors.Wait()
		return !slices.ContainsFunc(reports, hasProblem), reports
	})
}

var harmlessFinding = regexp.MustCompile(`^(all is well:.* 3 nodes.* 3 seats|notice:.* release differs)`)

// hasProblem reports whether the output of a doctor is empty, or has a line above its table that an
// upgrade does not explain.
func hasProblem(report string) bool {
	findings, _, _ := strings.Cut(report, "\n\n")
	return slices.ContainsFunc(strings.Split(findings, "\n"), func(line string) bool { return !harmlessFinding.MatchString(line) })
}

// runCommands uses the cluster through the commands of a program.
func (u *upgrading) runCommands(program string) {
	for i, c := range []struct{ command, want string }{
		{"status", "true"}, {"members", "node3@"}, {"get stays", "{v,1}"}, {"put stays other", "{v,1}"},
		{"keys", "stays"}, {"info stays", "live"}, {"resize 3", "ok"},
	} {
		number := 1 + (i+u.steps)%3
		args := append(strings.Fields(c.command), "--at", u.c.At(number), "--timeout", "30s")
		out, errs, _ := cluster.Command{Program: program, Cookie: u.c.Cookie()}.Run(u.T, args...)
		require.Contains(u.T, out, c.want, "%s at %d: %s", c.command, number, errs)
	}
}

// harmlessLine matches what a node logs regardless of an upgrade. One with a disk has no quorum
// until it is connected. Two concurrent doctors can draw the same random name, and one retries.
var harmlessLine = regexp.MustCompile(`no quorum; missing members|"duplicate node name" name=client\d+@`)

// end checks that no put is lost, and that the upgrade has caused no warning or error in the logs.
func (u *upgrading) end() {
	u.Putting.End()
	u.Check(u.Nodes[1], u.Nodes[2], u.Nodes[3])
	for _, s := range u.Nodes {
		for line := range strings.Lines(s.Log()) {
			if !harmlessLine.MatchString(line) {
				require.NotRegexp(u.T, "level=(WARN|ERROR)", line)
			}
		}
	}
}
