//go:build unix

package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// TestMain runs the program instead of the tests when a test requests it, because a process may run
// only one node.
func TestMain(m *testing.M) {
	if os.Getenv("ELECTION_TEST_RUN") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// line is what a node of the example printed.
type line struct {
	node *spawn.Process
	text string
}

// startAll starts the three nodes of the example.
func startAll(t *testing.T) (nodes []*spawn.Process, lines <-chan line) {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	args := []string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1"}
	mapper := fmt.Sprint("ERL_EPMD_PORT=", ports.One(t))
	home := "HOME=" + t.TempDir() // for the cookie file
	all := make(chan line, 1000)
	for range args {
		logs := &spawn.Logs{}
		p, err := spawn.Start(spawn.Main(), logs, self, args, []string{"ELECTION_TEST_RUN=1", mapper, home})
		require.NoError(t, err)
		t.Cleanup(func() {
			p.Kill()
			if t.Failed() {
				t.Logf("log of a node:\n%s", logs.Excerpt())
			}
		})
		nodes = append(nodes, p)
		go func() {
			for out := bufio.NewScanner(p.Out); out.Scan(); {
				all <- line{p, out.Text()}
			}
		}()
		args = append(args[1:], args[0])
	}
	return nodes, all
}

// next waits until a node prints the given text, and returns that node.
func next(t *testing.T, lines <-chan line, what string) *spawn.Process {
	t.Helper()
	for patience := time.After(30 * time.Second); ; {
		select {
		case l := <-lines:
			if strings.HasPrefix(l.text, what) {
				return l.node
			}
		case <-patience:
			require.FailNow(t, "no node "+what)
		}
	}
}

// An isolated leader stops leading. When its peers return, the key may still be its own, and a
// leader must be elected anyway. When the leader is killed, another node leads.
func TestLeaderElectedAfterPartitionAndKill(t *testing.T) {
	nodes, lines := startAll(t)
	leader := next(t, lines, "leads")
	followers := func(s syscall.Signal) {
		for _, n := range nodes {
			if n != leader {
				require.NoError(t, n.Signal(s))
			}
		}
	}
	followers(syscall.SIGSTOP)
	require.Same(t, leader, next(t, lines, "stops leading"))
	followers(syscall.SIGCONT)
	again := next(t, lines, "leads")
	t.Logf("the same node leads again: %v", again == leader)

	again.Kill()
	for next(t, lines, "leads") == again { // output from before it was killed
	}
}
