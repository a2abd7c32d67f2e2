//go:build linux

// Package damaged damages the data directories of real nodes, one case at a time, and checks that
// every key is then right. The nodes have short segments, cache no value, and can get read errors.
package damaged

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/cache"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/damage"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

const writeToken = "the-write-token-of-the-test"

var built struct {
	once sync.Once
	path string
	err  error
}

// program returns cmd/node with the edits of a chaos run, whose compiled packages it shares.
func program(t *testing.T) string {
	parts.Long(t)
	built.once.Do(func() {
		built.err = cache.Locked(cache.Key("node-with-hooks", repo.Path(".")), func(path string) error {
			list, err := overlay.Write(t.TempDir(), repo.Path("."), slices.Concat(hooks.Edits, preload.Edits(t)))
			if err != nil {
				return err
			}
			built.path = path
			if out, err := exec.Command("go", "build", "-ldflags=-w", "-overlay", list, "-o", path, repo.Path("cmd/node")).CombinedOutput(); err != nil {
				return fmt.Errorf("go build: %w: %s", err, out)
			}
			return nil
		})
	})
	require.NoError(t, built.err)
	return built.path
}

func TestBuildNode(t *testing.T) { require.FileExists(t, program(t)) }

// node is a running node.
type node struct {
	*cluster.Shell
	web preload.Node
}

// testCluster is a persistent cluster, with the state that its keys must have.
type testCluster struct {
	*cluster.Cluster
	keys
	t      *testing.T
	random *rand.Rand
	size   int
	nodes  map[int]*node
	// flags has the additional flags of each node.
	flags map[int][]string
}

// newCluster returns a cluster without nodes. By default they have short segments.
func newCluster(t *testing.T, seed uint64, s cluster.Setup) *testCluster {
	program(t)
	if s.Disk == "" {
		s.Disk = t.TempDir()
		s.Env = func(int) []string { return []string{hooks.ShortSegments(0)} }
	}
	return &testCluster{Cluster: cluster.New(t, s), t: t, random: rand.New(rand.NewPCG(seed, 0)), size: s.Size,
		nodes: make(map[int]*node), flags: make(map[int][]string)}
}

// startWithKeys returns a cluster whose members all have the keys.
func startWithKeys(t *testing.T, seed uint64, size int) *testCluster {
	c := newCluster(t, seed, cluster.Setup{Size: size})
	c.startMembers()
	c.createKeys()
	return c
}

func (c *testCluster) startMembers() {
	for number := 1; number <= c.size; number++ {
		c.start(number)
	}
	c.awaitMembers()
}

// start returns once the node serves HTTP.
func (c *testCluster) start(number int) {
	c.t.Helper()
	address, transport := fmt.Sprint("127.0.0.1:", ports.One(c.t)), &http.Transport{}
	c.t.Cleanup(transport.CloseIdleConnections)
	flags := append([]string{"--http", address, "--http-write-token", writeToken, "--limits", "cache=1"}, c.flags[number]...)
	n := &node{c.StartProgram(program(c.t), number, flags...),
		preload.Node{Name: c.Name(number), Address: address, Token: writeToken, Client: &http.Client{Transport: transport}}}
	c.nodes[number] = n
	cluster.NewSite(c.t, "http://"+address).Says("/livez", http.StatusOK)
}

// kill kills nodes, which must not have exited.
func (c *testCluster) kill(numbers ...int) {
	c.t.Helper()
	for _, number := range numbers {
		require.True(c.t, c.nodes[number].Running(), "node %d has exited", number)
		c.nodes[number].Kill()
		delete(c.nodes, number)
	}
}

// running returns the numbers of the running nodes.
func (c *testCluster) running() []int { return slices.Sorted(maps.Keys(c.nodes)) }

func (c *testCluster) report(number int) (r status.Report) {
	c.t.Helper()
	require.NoError(c.t, json.Unmarshal([]byte(c.send(number, "GET /v1/status", "")), &r))
	return r
}

// awaitMembers waits until the first nodes have the seats and vote, and returns the seats.
func (c *testCluster) awaitMembers() (seats []status.Seat) {
	c.t.Helper()
	expect.Eventually(c.t, "all members vote", func() (bool, any) {
		seats = c.report(1).Seats
		for number := 1; number <= c.size; number++ {
			r := c.report(number)
			isSeated := len(r.Seats) == c.size && slices.Equal(r.Seats, seats) && seats[number-1].Node == r.Node
			if !isSeated || !r.Quorum || !r.Voting || r.DiskStalled || len(r.Missing) > 0 {
				return false, fmt.Sprintf("%+v", r)
			}
		}
		return true, nil
	})
	return seats
}

// run runs a command on the running nodes.
func (c *testCluster) run(args ...string) (out, errs string, status int) {
	c.t.Helper()
	for _, number := range c.running() {
		args = append(args, "--at", c.At(number))
	}
	return cluster.Command{Program: program(c.t), Cookie: c.Cookie()}.Run(c.t, args...)
}

// scrub runs a scrub that must repair what it finds, and then one that must find nothing.
func (c *testCluster) scrub() {
	c.t.Helper()
	var names []string
	for _, number := range c.running() {
		names = append(names, c.Name(number))
	}
	c.t.Logf("the scrub has found %d places", damage.RequireHealing(c.t, c.run, names...))
}

// read reads the directory of a node. A running one may have its own mounts.
func (c *testCluster) read(number int) *damage.Log {
	c.t.Helper()
	dir := c.Disk(number)
	if n := c.nodes[number]; n != nil {
		dir = fmt.Sprint("/proc/", n.Cmd.Process.Pid, "/root", dir)
	}
	l, err := damage.Read(dir)
	require.NoError(c.t, err)
	return l
}

// pause suspends a node, if it is running.
func (c *testCluster) pause(number int) (resume func()) {
	n := c.nodes[number]
	if n == nil {
		return func() {}
	}
	require.NoError(c.t, n.Signal(syscall.SIGSTOP))
	return func() { require.NoError(c.t, n.Signal(syscall.SIGCONT)) }
}

// damageValues damages the current values of keys on a node, and any obsolete copies of them. A
// running node may repair them at once.
func (c *testCluster) damageValues(number int, keys ...string) {
	c.t.Helper()
	defer c.pause(number)()
	l := c.read(number)
	for _, key := range keys {
		copies := l.Copies(c.values[key])
		require.NotEmpty(c.t, copies, "node %d lacks the value of %s", number, key)
		for _, e := range copies {
			// A copy with a stale sector belongs to two keys, so this loop may have damaged it
			// already.
			if err := l.Plan(c.random, l.FaultFor(c.random, e), e.Value).Apply(); !errors.Is(err, damage.ErrChanged) {
				require.NoError(c.t, err)
			}
		}
	}
}

// lose stops the running nodes, damages all their copies of some keys, and starts all members.
func (c *testCluster) lose(keys ...string) {
	c.t.Helper()
	for _, number := range c.running() {
		c.kill(number)
		c.damageValues(number, keys...)
	}
	for _, key := range keys {
		delete(c.values, key)
	}
	c.startMembers()
}

// removeSegmentOf removes the segment with the vote for a key. It returns what puts the file back.
func (c *testCluster) removeSegmentOf(number int, key string) (putBack func()) {
	votes := c.read(number).Votes(key)
	path := votes[len(votes)-1].Head.Path
	content, err := os.ReadFile(path)
	require.NoError(c.t, errors.Join(err, os.Remove(path)))
	return func() { require.NoError(c.t, os.WriteFile(path, content, 0o600)) }
}
