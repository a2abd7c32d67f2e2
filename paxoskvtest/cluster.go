package paxoskvtest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/sup"
)

// Options configures a cluster. The zero value describes in-memory members with the default bucket.
type Options struct {
	// Store configures each node's store. Size defaults to the number of nodes; with a smaller
	// size, the other nodes are spares. DataDir, such as t.TempDir(), gets one subdirectory per
	// node; without it, the nodes are in memory. Without a Logger, warnings and errors go to the
	// test's log. The metrics in Registry have the name of their node in the label instance.
	Store app.Options
	// Buckets are started on each node, in addition to the default bucket.
	Buckets map[string]sup.BucketOptions
	// Node adjusts the ergo options of node i before each of its starts. o.Applications has the
	// store's application. Append new instances of your applications, or replace the list if one of
	// them supervises sup.Cluster. They start once the node is connected, and may wait for a
	// quorum.
	Node func(i int, o *node.Options)
	// Silence is the nodes' silence timeout (see dist.Options). A long one keeps locks and entities
	// alive while a loaded machine gives a process no CPU time. Stop and Partition do not wait for
	// it.
	Silence time.Duration
}

// Cluster is a set of nodes that run in the test's process. Store, Node and Cookie may be called
// from any goroutine. The other methods fail the test with t.Fatal, so only the test's goroutine
// may call them.
type Cluster struct {
	t       testing.TB
	options Options
	cookie  string
	links   []*link
	// sides has the partition of each node. Nodes on the same side are connected.
	sides []int
	// started has every incarnation, including those whose start failed the test.
	started []*incarnation

	// mu protects writes to nodes, and reads on other goroutines than the test's.
	mu sync.Mutex
	// nodes has the latest incarnation of each node, running or not.
	nodes []*incarnation
}

// Start starts a cluster of n nodes, and returns when all of them are voting members.
func Start(t testing.TB, n int) *Cluster {
	t.Helper()
	return StartWith(t, n, Options{})
}

// StartWith is like Start, with options.
func StartWith(t testing.TB, n int, o Options) *Cluster {
	t.Helper()
	if n < 1 {
		t.Fatalf("paxoskvtest: cannot start a cluster of %d nodes; it needs at least one", n)
	}
	o.Store.Size = cmp.Or(o.Store.Size, n)
	if n <= o.Store.Size/2 {
		t.Fatalf("paxoskvtest: %d nodes are no quorum of a cluster of size %d; start more, and stop some", n, o.Store.Size)
	}
	if o.Store.Logger == nil {
		log := &testLog{to: t.Output()}
		t.Cleanup(log.close)
		o.Store.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	c := &Cluster{t: t, options: o, cookie: rand.Text(), sides: make([]int, n), nodes: make([]*incarnation, n)}
	t.Cleanup(c.close)
	all := make([]int, n)
	for i := range n {
		all[i] = i
		for j := range i {
			l, err := newLink(j, i)
			c.check(err)
			c.links = append(c.links, l)
		}
	}
	c.start(all)
	return c
}

// Store returns the default bucket of node i. The handle belongs to the node's current incarnation,
// and returns paxoskv.ErrClosed once that has stopped. Call Store again after Restart.
func (c *Cluster) Store(i int) *paxoskv.Store { return c.latest(i).handle }

// Node returns the current incarnation of node i, on which the test can spawn processes.
func (c *Cluster) Node(i int) node.Node { return c.latest(i).node }

func (c *Cluster) latest(i int) *incarnation {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[i]
}

// Cookie returns the cookie that other nodes need to connect to the cluster.
func (c *Cluster) Cookie() string { return c.cookie }

// Stop stops the given nodes as a crash would: their processes are killed, and their connections
// close. It returns when the other nodes have detected that. A stopped node is skipped.
func (c *Cluster) Stop(nodes ...int) {
	c.t.Helper()
	c.checkNumbers(nodes)
	for _, i := range nodes {
		c.nodes[i].stop()
	}
	c.route(c.nodes)
	c.awaitStores()
}

// Restart starts new incarnations of the given nodes concurrently, after stopping any that still
// run. A node stays on its side of a partition. If all nodes are then running and connected,
// Restart waits until the cluster has all its voting members again.
//
// Without a DataDir, a restarted node fetches the keys from the others. Keys may therefore be lost
// if half of the members or more are stopped at the same time.
func (c *Cluster) Restart(nodes ...int) {
	c.t.Helper()
	c.checkNumbers(nodes)
	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	for _, i := range nodes {
		c.nodes[i].stop()
	}
	c.start(nodes)
}

// start starts nodes that are not running: first the bare nodes, then their connections, and then
// their applications.
func (c *Cluster) start(nodes []int) {
	c.t.Helper()
	next := slices.Clone(c.nodes)
	for _, i := range nodes {
		n, err := startNode(c.startContext(i, nodes), i, c.cookie, c.options)
		c.check(err)
		c.started = append(c.started, n)
		next[i] = n
	}
	c.route(next)

	errs := make([]error, len(next))
	var started sync.WaitGroup
	for _, i := range nodes {
		started.Go(func() { errs[i] = next[i].startApplications() })
	}
	started.Wait()
	c.check(errors.Join(errs...))
	c.mu.Lock()
	c.nodes = next
	c.mu.Unlock()
	c.awaitStores()
}

// startContext returns the context of node i, which is among the starting nodes. With spares, the
// nodes may form two disjoint quorums, and on a slow machine each would bootstrap a cluster. So the
// node waits for all stores that it can reach.
func (c *Cluster) startContext(i int, starting []int) context.Context {
	if len(c.nodes) <= c.options.Store.Size {
		return context.Background()
	}
	stores := 0
	for j, n := range c.nodes {
		if c.sides[j] == c.sides[i] && (slices.Contains(starting, j) || n.running() && n.handle.Err() == nil) {
			stores++
		}
	}
	return driver.WithExpectedStores(context.Background(), stores)
}

// detectionLead is how much earlier than the other nodes the isolated nodes detect a partition.
const detectionLead = 100 * time.Millisecond

// Partition disconnects the given nodes from all others until Heal. They stay connected to each
// other, unless an earlier Partition has separated them. It returns when all nodes have detected
// the partition.
//
// Detection does not wait for the silence timeout. The given nodes detect the partition first, and
// the others 100 ms later. So if the given nodes are a minority, their locks are lost before
// another node can acquire them, as on a network that drops packets.
func (c *Cluster) Partition(nodes ...int) {
	c.t.Helper()
	c.checkNumbers(nodes)
	offset := slices.Max(c.sides) + 1
	for i := range c.sides {
		if slices.Contains(nodes, i) {
			c.sides[i] += offset
		}
	}
	for _, l := range c.links {
		if c.sides[l.dialer] != c.sides[l.listener] {
			c.nodes[l.dialer].wire.SetAddress(nodeName(l.listener), "")
			l.drop()
		}
	}
	for _, l := range c.links {
		for _, i := range nodes {
			if c.sides[l.dialer] != c.sides[l.listener] {
				l.closeEnd(i)
			}
		}
	}
	for _, i := range nodes {
		c.awaitStore(i)
	}
	time.Sleep(detectionLead)
	c.route(c.nodes)
	c.awaitStores()
}

// Heal removes all partitions, and returns when the running nodes are connected. If all nodes are
// running, it also waits until the cluster has all its voting members.
func (c *Cluster) Heal() {
	c.t.Helper()
	clear(c.sides)
	c.route(c.nodes)
	c.awaitStores()
}

// reachable reports whether nodes i and j should be connected.
func (c *Cluster) reachable(nodes []*incarnation, i, j int) bool {
	return nodes[i].running() && nodes[j].running() && c.sides[i] == c.sides[j]
}

// route opens the links between nodes that should be connected and closes the others. It waits for
// the new connections.
func (c *Cluster) route(nodes []*incarnation) {
	c.t.Helper()
	for _, l := range c.links {
		from, to := nodes[l.dialer], nodes[l.listener]
		if !c.reachable(nodes, l.dialer, l.listener) {
			from.wire.SetAddress(to.node.Name(), "")
			l.cut()
			continue
		}
		from.wire.SetAddress(to.node.Name(), l.open(to.wire.Port()))
		c.check(from.wire.Connect(to.node.Name()))
	}
	for _, l := range c.links {
		from, to := nodes[l.dialer], nodes[l.listener]
		c.await(func() error {
			if !c.reachable(nodes, l.dialer, l.listener) || from.connectedTo(to) && to.connectedTo(from) {
				return nil
			}
			return fmt.Errorf("%s has not connected to %s", from.node.Name(), to.node.Name())
		})
	}
}

// awaitStores calls awaitStore for each node.
func (c *Cluster) awaitStores() {
	c.t.Helper()
	for i := range c.nodes {
		c.awaitStore(i)
	}
}

// awaitStore waits until the store of node i is connected to exactly the nodes that it can reach.
// If those are all nodes, it also waits for the membership.
func (c *Cluster) awaitStore(i int) {
	c.t.Helper()
	c.await(func() error {
		n, complete := c.nodes[i], true
		if !n.running() || n.handle.Err() != nil {
			return nil
		}
		seen := n.handle.Cluster().Nodes
		for j := range c.nodes {
			want := c.reachable(c.nodes, i, j)
			if want && c.nodes[j].handle.Err() != nil { // the test has stopped the store, but not its node
				complete = false
				continue
			}
			if slices.Contains(seen, nodeName(j)) != want {
				return fmt.Errorf("the store of %s is connected to %v", nodeName(i), seen)
			}
			complete = complete && want
		}
		if complete {
			return n.checkMembership()
		}
		return nil
	})
}

const (
	// timeout bounds each wait. Only a broken cluster reaches it, even on a loaded machine.
	timeout = time.Minute
	// pollInterval is the delay between two checks of a condition.
	pollInterval = 2 * time.Millisecond
)

// await polls pending until it returns nil, and fails the test after timeout.
func (c *Cluster) await(pending func() error) {
	c.t.Helper()
	if err := poll(timeout, pending); err != nil {
		c.t.Fatalf("paxoskvtest: timed out after %v: %v", timeout, err)
	}
}

// poll calls pending until it returns nil or the time is up, and returns its last result.
func poll(limit time.Duration, pending func() error) error {
	for deadline := time.Now().Add(limit); ; time.Sleep(pollInterval) {
		if err := pending(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

func (c *Cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("paxoskvtest: %v", err)
	}
}

func (c *Cluster) checkNumbers(nodes []int) {
	c.t.Helper()
	for _, i := range nodes {
		if i < 0 || i >= len(c.nodes) {
			c.t.Fatalf("paxoskvtest: there is no node %d; the nodes are numbered 0 to %d", i, len(c.nodes)-1)
		}
	}
}

func (c *Cluster) close() {
	for _, n := range c.started {
		n.stop()
	}
	for _, l := range c.links {
		l.close()
	}
}
