package nodes

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// deployment starts nodes of cmd/node that serve HTTP.
type deployment struct {
	*cluster.Cluster
	t     *testing.T
	ports []int
	nodes map[int]*cluster.Shell
	flags []string
}

// newDeployment starts the members 1 to 3, which store the key color.
func newDeployment(t *testing.T, o cluster.Setup, flags ...string) *deployment {
	d := &deployment{Cluster: cluster.New(t, o), t: t, ports: ports.Free(t, 6), nodes: make(map[int]*cluster.Shell), flags: flags}
	d.start(1, 2, 3)
	d.awaitReady(1, 2, 3)
	d.nodes[1].Expect("put color red", "{ok,red}")
	return d
}

func (d *deployment) site(number int) cluster.Site {
	return cluster.NewSite(d.t, fmt.Sprintf("http://localhost:%d", d.ports[number-1]))
}

func (d *deployment) start(numbers ...int) {
	for _, n := range numbers {
		address := strings.TrimPrefix(d.site(n).URL, "http://")
		d.nodes[n] = d.StartShell(n, append([]string{"--http", address}, d.flags...)...)
	}
}

func (d *deployment) awaitReady(numbers ...int) {
	for _, n := range numbers {
		d.site(n).Says("/readyz", http.StatusOK)
	}
}

// stop sends SIGTERM to all nodes, and then waits for their exits.
func (d *deployment) stop(numbers ...int) {
	for _, n := range numbers {
		require.NoError(d.t, d.nodes[n].Signal(syscall.SIGTERM))
	}
	for _, n := range numbers {
		require.Zero(d.t, d.nodes[n].Status())
	}
}

// requireKeys requires that a node has a quorum, and the key that was put at the start.
func (d *deployment) requireKeys(number int) {
	d.nodes[number].Expect("put deployed yes", "{ok,yes}")
	d.nodes[number].Expect("get color", "{ok,red}")
}

func TestDeployWithNewNamesKeepsQuorum(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for name, deploy := range map[string]func(*deployment){
		"one at a time": func(d *deployment) {
			for old := 1; old <= 3; old++ {
				d.start(old + 3)
				d.awaitReady(old + 3)
				d.stop(old)
			}
		},
		"all at once": func(d *deployment) {
			d.start(4, 5, 6)
			d.awaitReady(4, 5, 6)
			d.stop(1, 2, 3)
		},
	} {
		for storage, disk := range map[string]string{"in memory": "", "on disk": t.TempDir()} {
			t.Run(name+" "+storage, func(t *testing.T) {
				t.Parallel()
				d := newDeployment(t, cluster.Setup{Disk: disk})
				deploy(d)
				d.requireKeys(6)
			})
		}
	}
}

// A stop that needs no handover ends within milliseconds, and must still be announced.
func TestSuccessorOfStoppedMemberSkipsReplacementTimeout(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for storage, disk := range map[string]string{"in memory": "", "on disk": t.TempDir()} {
		t.Run(storage, func(t *testing.T) {
			t.Parallel()
			d := newDeployment(t, cluster.Setup{Disk: disk})
			_, findings, status := cluster.Command{Cookie: d.Cookie()}.Run(t, "doctor", "--wait", d.At(1))
			require.Zero(t, status, findings)
			d.stop(3)
			stoppedAt := time.Now()
			d.start(4)
			d.awaitReady(4)
			require.Less(t, time.Since(stoppedAt), time.Duration(paxos.DefaultTiming.Replace)*time.Millisecond)
			d.stop(1)
			d.requireKeys(4)
		})
	}
}

func TestNewSpareIsNotReadyWhileMemberIsDown(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	d := newDeployment(t, cluster.Setup{Disk: t.TempDir()})
	d.nodes[3].Kill()
	d.start(4)
	d.site(4).Says("/readyz?verbose", http.StatusServiceUnavailable, "[+] quorum", "[-] deploy", "are replaced: "+cluster.Name(3))
	d.start(3)
	d.awaitReady(4)
}

// The only spare does not respond, so the handover cannot finish.
func TestHandoverTimesOut(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	d := newDeployment(t, cluster.Setup{}, "--handover-timeout", "100ms")
	d.start(4)
	d.awaitReady(4)
	d.stop(1)
	d.site(2).Says("/readyz?verbose", http.StatusOK, "2 of 3 members")
	require.NoError(t, d.nodes[4].Signal(syscall.SIGSTOP))
	d.stop(2)
	require.Contains(t, d.nodes[2].Log(), "the handover timed out")
}

func TestAllowFileAdmitsReplacementWithoutRestart(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "allow")
	allow := func(numbers ...int) {
		text := "\uFEFF"
		for _, n := range numbers {
			text += cluster.Name(n) + "\r\n"
		}
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	allow(1, 2, 3)
	d := newDeployment(t, cluster.Setup{}, "--allow-file", file)
	d.nodes[3].Kill()

	allow(1, 2, 4)
	d.start(4)
	d.site(4).Says("/readyz?verbose", http.StatusOK, "is a member")

	allow(1, 4)
	d.site(2).Says("/readyz?verbose", http.StatusServiceUnavailable, "1 of 3 members")
	d.requireKeys(4)
}
