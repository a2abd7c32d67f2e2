package nodes

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// hangDisk delays every fdatasync of a process with strace, until the returned function is called.
func hangDisk(t *testing.T, pid int) (repair func()) {
	tracer := exec.Command("strace", "-qq", "-f", "-o", os.DevNull, "-p", fmt.Sprint(pid),
		"-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_enter=300s")
	require.NoError(t, tracer.Start())
	repair = sync.OnceFunc(func() { _, _ = tracer.Process.Kill(), tracer.Wait() })
	t.Cleanup(repair)
	return repair
}

// Two members of five have hung disks: one is the command, one a Go program. Both report it, serve
// requests through the other three, and recover.
func TestHungDiskIsReportedAndBypassed(t *testing.T) {
	parts.Long(t)
	if _, err := exec.LookPath("strace"); err != nil {
		parts.Need(t, parts.Strace)
	}
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Size: 5, Disk: t.TempDir(), Silence: expect.ProductSilence})
	address := fmt.Sprintf("localhost:%d", ports.Free(t, 1)[0])
	nodes := []*cluster.Node{c.StartNode(1), c.StartNode(2), c.StartNode(3), c.StartNode(4)}
	program, shell, web := nodes[0], c.StartShell(5, "--http", address), cluster.NewSite(t, "http://"+address)
	c.WaitSeatsOnAll(5, 5, nodes...)
	web.Says("/readyz", http.StatusOK)
	holder := program.Spawn()
	lock := cluster.Put(t, program, "lock", "first", cluster.Options{PIDs: cluster.PIDs(holder)})

	repairs := []func(){hangDisk(t, shell.Cmd.Process.Pid), hangDisk(t, program.Cmd.Process.Pid)}
	web.Says("/readyz?verbose", http.StatusServiceUnavailable, "[-] disk: no response")
	web.Says("/livez", http.StatusOK)
	web.Says("/metrics", http.StatusOK, "paxoskv_disk_stalled 1")
	attempt := 0
	expect.Eventually(t, "the program reports its disk", func() (bool, any) {
		attempt++
		cluster.Put(t, program, attempt, "v")
		return program.Cluster().DiskStalled, attempt
	})
	said, status := cluster.Ask(t, c, c.Cookie(), []int{5}, "put", "key", "v")
	require.Zero(t, status, said)
	findings, table, status := cluster.Doctor(t, nil, c, c.Cookie(), cluster.Addresses(c, 2)...)
	require.Equal(t, 1, status)
	require.Contains(t, strings.Join(findings, "\n"), "the disk of "+c.Name(5)+" has not responded")
	require.Contains(t, table, " stalled ")
	require.Contains(t, shell.Log(), "disk does not respond")

	cluster.Holds(t, nodes, "lock", lock)
	program.KillPID(holder)
	expect.Eventually(t, "the lock of the exited process is erased", func() (bool, any) {
		_, err := program.Get("lock")
		return errors.Is(err, paxoskv.ErrNotFound), err
	})

	for _, repair := range repairs {
		repair()
	}
	web.Says("/readyz", http.StatusOK)
	expect.Eventually(t, "both nodes recover", func() (bool, any) {
		return !program.Cluster().DiskStalled && strings.Contains(shell.Log(), "the disk responds again"), shell.Log()
	})
	nodes[1].Kill()
	nodes[2].Kill()
	cluster.Put(t, program, "last", "needs the votes of both")
}
