//go:build unix

package local_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/local"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// fakeEnv turns the test binary into a node. Its first argument is the kind of node, the
// second its name.
const fakeEnv = "PAXOSKV_TEST_FAKE_NODE"

func TestMain(m *testing.M) {
	if os.Getenv(fakeEnv) != "" {
		os.Exit(fakeNode(os.Args[1], os.Args[2]))
	}
	os.Exit(m.Run())
}

// fakeNode imitates a node process. A failing one exits before it is ready, a silent one neither
// exits nor becomes ready, a crashing one exits once it is ready, and a stubborn one ignores the
// launcher's exit.
func fakeNode(sort, name string) int {
	fmt.Fprintf(os.Stderr, "this is %s with the process %d\n", name, os.Getpid())
	switch sort {
	case "failing":
		return 3
	case "silent":
		time.Sleep(time.Hour)
	}
	fmt.Println(local.Ready)
	if sort == "crashing" {
		return 4
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	if sort == "stubborn" {
		time.Sleep(time.Hour) // an empty select would exit as a deadlock
	}
	return 0
}

func fake(sort, name string) *exec.Cmd {
	c := exec.Command(os.Args[0], sort, name)
	c.Env = append(os.Environ(), fakeEnv+"=1", "GORACE=atexit_sleep_ms=0")
	return c
}

func options(nodes int, sort string) (local.Options, *spawn.Logs) {
	name := func(n int) string { return fmt.Sprintf("node%d@h", n) }
	logs := &spawn.Logs{}
	return local.Options{
		Nodes: nodes, Name: name, Command: func(n int) *exec.Cmd { return fake(sort, name(n)) }, Claim: func(int) error { return nil }, Logs: logs,
		StartTimeout: 30 * time.Second, StopTimeout: 10 * time.Second,
	}, logs
}

func start(t *testing.T, opts local.Options) *local.Cluster {
	t.Helper()
	c, err := local.Start(context.Background(), opts)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Stop()) })
	return c
}

// pidOf waits until node n has logged a process ID, and returns the latest.
func pidOf(t *testing.T, logs *spawn.Logs, n int) int {
	t.Helper()
	line := regexp.MustCompile(fmt.Sprintf(`node%d\| this is node%[1]d@h with the process (\d+)\n`, n))
	require.Eventually(t, func() bool { return line.MatchString(logs.String()) }, 20*time.Second, time.Millisecond, logs)
	said := line.FindAllStringSubmatch(logs.String(), -1)
	pid, err := strconv.Atoi(said[len(said)-1][1])
	require.NoError(t, err)
	return pid
}

func requireGone(t *testing.T, pid int) {
	t.Helper()
	require.ErrorIs(t, syscall.Kill(pid, 0), syscall.ESRCH)
}

func TestNodesCanBeStoppedAndRestarted(t *testing.T) {
	opts, logs := options(3, "good")
	c, ctx := start(t, opts), context.Background()
	require.Equal(t, []string{"node1@h", "node2@h", "node3@h"}, c.Running())
	pid := pidOf(t, logs, 2)
	require.NoError(t, c.Do(2, (*local.Node).Pause))
	require.NoError(t, c.Do(2, (*local.Node).Pause))
	require.NoError(t, c.Do(2, (*local.Node).Resume))
	require.NoError(t, c.Do(2, (*local.Node).Kill))
	requireGone(t, pid)
	require.ErrorIs(t, c.Do(2, (*local.Node).Kill), local.ErrNodeDown)
	require.ErrorIs(t, c.Do(4, (*local.Node).Kill), local.ErrNodeDown)
	require.NoError(t, c.StartNode(ctx, 2))
	require.ErrorIs(t, c.StartNode(ctx, 2), local.ErrNodeUp)
	require.Eventually(t, func() bool { return pidOf(t, logs, 2) != pid }, 20*time.Second, time.Millisecond)
	require.NoError(t, c.StartNode(ctx, 4))
	require.NoError(t, c.Do(1, (*local.Node).Stop))
	require.Equal(t, []string{"node2@h", "node3@h", "node4@h"}, c.Running())
	require.NoError(t, c.Stop())
	require.NotContains(t, logs.String(), "exited unexpectedly")
}

func TestUnexpectedExitIsLogged(t *testing.T) {
	opts, logs := options(1, "crashing")
	c := start(t, opts)
	require.Eventually(t, func() bool { return len(c.Running()) == 0 }, 20*time.Second, time.Millisecond)
	exited := regexp.MustCompile(`node1\| exited unexpectedly.*status 4\n`)
	require.Eventually(t, func() bool { return exited.MatchString(logs.String()) },
		20*time.Second, time.Millisecond, logs)
}

func TestStartFailsIfNodeIsNotReady(t *testing.T) {
	t.Run("when a node ends at once", func(t *testing.T) {
		opts, _ := options(2, "failing")
		_, err := local.Start(context.Background(), opts)
		require.ErrorIs(t, err, local.ErrNotReady)
		require.ErrorContains(t, err, "node1@h")
		require.ErrorContains(t, err, "exit status 3")
	})
	t.Run("when a node does not report in", func(t *testing.T) {
		opts, _ := options(2, "silent")
		opts.StartTimeout, opts.StopTimeout = 10*time.Millisecond, 10*time.Millisecond
		_, err := local.Start(context.Background(), opts)
		require.ErrorIs(t, err, local.ErrNotReady)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
	t.Run("when there is no program", func(t *testing.T) {
		opts, _ := options(2, "good")
		opts.Command = func(int) *exec.Cmd { return exec.Command("/does/not/exist") }
		_, err := local.Start(context.Background(), opts)
		require.ErrorIs(t, err, os.ErrNotExist)
	})
	t.Run("later, which leaves the others alone", func(t *testing.T) {
		opts, _ := options(1, "good")
		opts.Command = func(n int) *exec.Cmd { return fake(map[int]string{1: "good", 2: "failing"}[n], "n@h") }
		c := start(t, opts)
		require.ErrorIs(t, c.StartNode(context.Background(), 2), local.ErrNotReady)
		require.Equal(t, []string{"node1@h"}, c.Running())
	})
}

func TestStopFailsIfPersistentNodeIsKilled(t *testing.T) {
	opts, logs := options(1, "stubborn")
	opts.StopTimeout, opts.IsPersistent = 10*time.Millisecond, true
	require.ErrorContains(t, start(t, opts).Stop(), "node1 did not stop within 10ms")
	requireGone(t, pidOf(t, logs, 1))
}

func TestStopTerminatesNodesInAnyState(t *testing.T) {
	for _, test := range []struct {
		name, sort string
		before     func(*local.Node) error
	}{
		{"good nodes", "good", nil},
		{"a paused node", "good", (*local.Node).Pause},
		{"a dead node", "good", (*local.Node).Kill},
		{"stubborn nodes", "stubborn", nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			opts, logs := options(2, test.sort)
			if test.sort == "stubborn" {
				opts.StopTimeout = 10 * time.Millisecond
			}
			c := start(t, opts)
			if test.before != nil {
				require.NoError(t, c.Do(2, test.before))
			}
			require.NoError(t, c.Stop())
			requireGone(t, pidOf(t, logs, 1))
			requireGone(t, pidOf(t, logs, 2))
			require.NoError(t, c.Stop(), "a second time does nothing")
		})
	}
}

func TestFreePortsAreDistinctAndNotEphemeral(t *testing.T) {
	ports, err := local.FreePorts("127.0.0.1", 9, os.Getpid())
	require.NoError(t, err)
	require.Len(t, ports, 9)
	seen := map[int]bool{}
	for _, p := range ports {
		require.False(t, seen[p])
		seen[p] = true
		require.Less(t, p, 32768, "not one that outgoing connections get")
	}
	_, err = local.FreePorts("192.0.2.1", 1, 0)
	require.ErrorIs(t, err, local.ErrNoPorts, "an address of no machine")
}
