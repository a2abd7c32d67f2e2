package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/lan"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

const nodes = 3

// A cluster is the set of processes that run one contender.
type cluster struct {
	ctx          context.Context // canceling it aborts all waits for the processes
	store        contender
	machines     *lan.LAN // the nodes' network namespaces; nil on loopback
	hosts        []string
	rtt          time.Duration
	processes    []*spawn.Process // nil after kill
	pids         sync.Map         // of the processes that take orders, by node
	answers      []*json.Decoder
	erlang       []*spawn.Process // the Erlang nodes beside the store, if any
	logs         spawn.Logs
	dir          string
	loads        int         // the number of loads so far; each uses distinct keys
	hasInstances bool        // whether the keys for listings have been put
	membership   *membership // nil except in the membership and storage scenarios
}

// newCluster starts a cluster, and checks that it works.
func (o options) newCluster(ctx context.Context, store contender, over network) (c *cluster, err error) {
	c = &cluster{ctx: ctx, store: store, rtt: over.trip}
	root := o.memory
	if store.disk {
		root = o.disk
	}
	c.dir, err = os.MkdirTemp(root, "paxoskv-peers-")
	if err != nil || store.start == nil && store.startActors == nil {
		return c, err
	}
	if over == storageHere {
		c.hosts = freshHosts(over.members)
	} else if over.shared {
		c.hosts = hosts(over.members)
	} else if err = c.connect(over); err != nil {
		return c, err
	}
	c.processes, c.answers = make([]*spawn.Process, len(c.hosts)), make([]*json.Decoder, len(c.hosts))
	if over == memberMachines || over.storage {
		return c, c.startMembers(o, over)
	}
	for i := range c.hosts {
		if err := c.start(i); err != nil {
			return c, err
		}
	}
	if store.unchecked {
		return c, nil
	}
	return c, c.check()
}

// connect puts each node in its own network namespace.
func (c *cluster) connect(over network) (err error) {
	c.machines, err = lan.New(over.members, 1)
	if err != nil {
		return err
	}
	for i := range over.members {
		c.hosts = append(c.hosts, c.machines.Machine(i).Addr.String())
		for j := range over.members {
			c.machines.Set(i, j, lan.Path{Delay: over.trip / 2})
		}
	}
	return nil
}

// start starts the process of node i.
func (c *cluster) start(i int) error { return c.startAt(c.seatOf(i)) }

func (c *cluster) seatOf(i int) seat {
	return seat{Number: i, Hosts: c.hosts, Dir: c.dirOf(i), RTT: c.rtt}
}

func (c *cluster) dirOf(i int) string { return filepath.Join(c.dir, fmt.Sprint(i)) }

func (c *cluster) startAt(s seat) error {
	i := s.Number
	self, err := os.Executable()
	if err != nil {
		return err
	}
	r, err := json.Marshal(role{c.store.name, s})
	if err != nil {
		return err
	}
	p, err := spawn.Start(c.machineOf(i), &c.logs, self, nil, []string{processEnv + "=" + string(r)})
	if err != nil {
		return err
	}
	c.processes[i], c.answers[i] = p, json.NewDecoder(p.Out)
	c.pids.Store(i, p.Cmd.Process.Pid)
	return nil
}

// machineOf returns the thread that is in the network namespace of node i.
func (c *cluster) machineOf(i int) spawn.Starter {
	if c.machines == nil {
		return spawn.Main()
	}
	return c.machines.Machine(i).In
}

// hosts returns n loopback addresses that only this program uses, so that its ports are free. Linux
// routes all of 127.0.0.0/8 to loopback.
func hosts(n int) (all []string) {
	for i := range n {
		all = append(all, host(1+i))
	}
	return all
}

// usedHosts counts the addresses that freshHosts has returned.
var usedHosts atomic.Int64

// freshHosts is like hosts, but consecutive calls return different addresses, so that tests can run
// several clusters at a time.
func freshHosts(n int) (all []string) {
	const first, count = 100, 150 // other clusters and the Erlang nodes have lower ones
	for range n {
		all = append(all, host(first+int(usedHosts.Add(1)%count)))
	}
	return all
}

func host(i int) string {
	return fmt.Sprintf("127.%d.%d.%d", 1+os.Getpid()>>8&0x7f, os.Getpid()&0xff, i)
}

func (c *cluster) close() {
	for _, p := range c.erlang {
		p.Kill()
	}
	for i := range c.processes {
		c.kill(i)
	}
	if c.machines != nil {
		c.machines.Close()
	}
	_ = os.RemoveAll(c.dir)
}

// kill kills node i, which receives no further orders.
func (c *cluster) kill(i int) {
	if p := c.processes[i]; p != nil {
		p.Kill()
		c.processes[i] = nil
		c.pids.Delete(i)
	}
}

// ask sends an order to node i and returns the reply. It kills the node on timeout.
func (c *cluster) ask(i int, o order, within time.Duration) (a answer, err error) {
	p, answers := c.processes[i], c.answers[i]
	ctx, cancel := context.WithTimeout(c.ctx, within)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = p.Cmd.Process.Kill() })()
	if err = json.NewEncoder(p.In).Encode(o); err == nil {
		err = answers.Decode(&a)
	}
	if err != nil {
		return a, fmt.Errorf("node %d does not answer: %w", i, err)
	}
	if a.Err != "" {
		return a, fmt.Errorf("node %d: %s", i, a.Err)
	}
	return a, nil
}

// order sends each running node its order concurrently, and returns the replies.
func (c *cluster) order(orders []order, within time.Duration) ([]answer, error) {
	all, errs := make([]answer, len(c.processes)), make([]error, len(c.processes))
	var asked sync.WaitGroup
	for i, p := range c.processes {
		if p != nil {
			asked.Go(func() { all[i], errs[i] = c.ask(i, orders[i], within) })
		}
	}
	asked.Wait()
	return all, errors.Join(errs...)
}

// leader returns the index of the leader, or 0 for a leaderless store.
func (c *cluster) leader() (int, error) {
	all, err := c.order(make([]order, len(c.processes)), patience)
	return max(slices.IndexFunc(all, func(a answer) bool { return a.Leads }), 0), err
}

// check verifies that the store works: a value put on one node is readable on the others, the first
// value wins, and an erased key can be put again.
func (c *cluster) check() error {
	for _, s := range []struct {
		node                   int
		call, key, value, want string
	}{
		{0, "Put", "check", "first", "first"},
		{1, "Put", "check", "second", "first"},
		{2, "Local", "check", "", "first"},
		{0, "Hold", "held", "first", "first"},
		{1, "Get", "held", "", "first"},
		{2, "Get", "held", "", "first"},
		{0, "Erase", "held", "", ""},
		{0, "Local", "held", "", ""},
		{1, "Local", "held", "", ""},
		{2, "Local", "held", "", ""},
		{2, "Hold", "held", "second", "second"},
		{0, "Get", "held", "", "second"},
	} {
		if err := c.expect(s.node, s.call, s.key, s.value, s.want); err != nil {
			return err
		}
	}
	return nil
}

// expect makes a call and checks its result. A local read may be stale, so it is retried.
func (c *cluster) expect(node int, call, key, value, want string) error {
	for until := time.Now().Add(patience / 6); ; pause() {
		a, err := c.ask(node, order{Call: call, Key: key, With: value}, 2*patience) // the first call waits for startup
		if err != nil || a.Value == want {
			return err
		}
		if call != "Local" || time.Now().After(until) {
			return fmt.Errorf("%s(%q) on node %d returned %q instead of %q", call, key, node, a.Value, want)
		}
	}
}
