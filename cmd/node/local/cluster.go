package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"sync"
	"time"
)

// Errors returned by a Cluster. Test for them with errors.Is.
var (
	// ErrNodeDown is returned for a node that is not running.
	ErrNodeDown = errors.New("the node is down")
	// ErrNodeUp is returned by StartNode for a node that is running.
	ErrNodeUp = errors.New("the node is already running")
	// ErrNotReady is returned if a node was started but did not report that it is ready.
	ErrNotReady = errors.New("the node did not become ready")
)

// Options configures the nodes of a Cluster.
type Options struct {
	Nodes   int                   // The number of nodes, which are numbered from 1.
	Name    func(n int) string    // Returns the name of node n.
	Command func(n int) *exec.Cmd // Returns the command that runs node n.
	// Claim reserves the name of node n for the launcher, and fails if the name is in use. It is
	// called before each start.
	Claim func(n int) error

	Logs io.Writer // Receives the nodes' output, with a prefix on each line.

	StartTimeout time.Duration // How long a node may take to become ready.
	StopTimeout  time.Duration // How long a node may take to exit before it is killed.
	IsPersistent bool          // The nodes have data directories.
}

// Cluster is the set of node processes that a launcher has started. It is not safe for concurrent
// use.
type Cluster struct {
	opts  Options
	nodes map[int]*Node
}

// Start starts the nodes and waits until all are ready. If one fails, it stops the others.
func Start(ctx context.Context, opts Options) (*Cluster, error) {
	c := &Cluster{opts: opts, nodes: make(map[int]*Node)}
	var err error
	for n := 1; n <= opts.Nodes && err == nil; n++ {
		err = c.launch(n)
	}
	for n := 1; n <= opts.Nodes && err == nil; n++ {
		err = c.await(ctx, n)
	}
	if err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	return c, nil
}

// StartNode starts node n and waits until it is ready. It returns ErrNodeUp if the node is running.
func (c *Cluster) StartNode(ctx context.Context, n int) error {
	if c.up(n) {
		return ErrNodeUp
	}
	if err := c.launch(n); err != nil {
		return err
	}
	return c.await(ctx, n)
}

// launch starts the process of node n.
func (c *Cluster) launch(n int) error {
	if err := c.opts.Claim(n); err != nil {
		return err
	}
	node, err := startNode(c.opts, n)
	if err == nil {
		c.nodes[n] = node
	}
	return err
}

// await waits until node n is ready, and kills it if it does not become ready in time.
func (c *Cluster) await(ctx context.Context, n int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.StartTimeout)
	defer cancel()
	node := c.nodes[n]
	select {
	case <-node.out.ready:
		return nil
	case <-node.exited:
		err = fmt.Errorf("%s: %w: %v", c.opts.Name(n), ErrNotReady, node.cmd.ProcessState)
	case <-ctx.Done():
		err = fmt.Errorf("%s: %w: %w", c.opts.Name(n), ErrNotReady, ctx.Err())
	}
	return errors.Join(err, node.Kill())
}

// Do calls what on node n. It returns ErrNodeDown if the node is not running.
func (c *Cluster) Do(n int, what func(*Node) error) error {
	if !c.up(n) {
		return ErrNodeDown
	}
	return what(c.nodes[n])
}

func (c *Cluster) up(n int) bool { return c.nodes[n] != nil && c.nodes[n].up() }

// Running returns the names of the running nodes, including paused ones.
func (c *Cluster) Running() (names []string) {
	for _, n := range slices.Sorted(maps.Keys(c.nodes)) {
		if c.nodes[n].up() {
			names = append(names, c.opts.Name(n))
		}
	}
	return names
}

// Stop stops all nodes and waits until they have exited.
func (c *Cluster) Stop() error {
	nodes := slices.Collect(maps.Values(c.nodes))
	errs := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { errs[i] = node.Stop() })
	}
	all.Wait()
	return errors.Join(errs...)
}
