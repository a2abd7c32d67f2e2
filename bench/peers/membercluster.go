package main

import (
	"context"
	"fmt"
	"log"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// An operator has the procedures with which one store changes its members. A node is the number of
// its machine.
type operator interface {
	// start starts one of the first members, or restarts a member.
	start(node int) error
	// join starts a new node. A store without standbys ignores isStandby.
	join(node int, isStandby bool) error
	// awaitReady waits until a node can serve clients.
	awaitReady(node int) error
	// stop stops a member that will return, and retire one that will not.
	stop(node int) error
	retire(node int) error
	// resize sets the number of members, after nodes have joined or retired.
	resize(size int) error
	// awaitData waits until all running nodes are members that have all keys.
	awaitData() error
	// follower returns a running node that is not the leader.
	follower() (int, error)
	// count returns the number of keys with a prefix.
	count(node int, prefix string) (int, error)
}

// A membership is the cluster of the membership scenarios. Clients and commands connect inside the
// network namespace of their node, so the switch carries only the packets between nodes.
type membership struct {
	cluster  *cluster
	options  options
	operator operator
	data     dataSet
	balancer balancer
	sent     atomic.Int64 // the bytes of all IP packets between nodes
	// isEmbedded is set if all nodes are processes of this program, which take orders.
	isEmbedded bool

	running    []int // in the order of their starts
	used       int   // the number of machines that have had a node
	absent     int   // the member that stopFollower has stopped
	isDeployed bool
	hasReadAll bool
}

// startMembers starts three members on the first machines.
func (c *cluster) startMembers(o options, over network) (err error) {
	m := &membership{cluster: c, options: o, running: []int{0, 1, 2}, used: nodes, isEmbedded: over.storage}
	c.membership = m
	if !over.shared {
		if err := m.setUpSwitch(); err != nil {
			return err
		}
	}
	m.operator, err = c.store.operator(m)
	if err != nil {
		return err
	}
	for _, step := range []func(int) error{m.operator.start, m.admit} {
		for _, node := range m.running {
			if err := step(node); err != nil {
				return err
			}
		}
	}
	return m.operator.awaitData()
}

func (m *membership) setUpSwitch() error {
	m.cluster.machines.SetTap(func(_, _ int, packet []byte) { m.sent.Add(int64(len(packet))) })
	// The switch shares the CPUs with the nodes. Jumbo frames reduce its work, and with a long
	// queue it loses no packets while it waits for a CPU.
	return m.runOnAll("ip link set lan mtu 9000 txqueuelen 10000")
}

// startEmbedded starts a node as a process of this program.
func (m *membership) startEmbedded(node int) error {
	s := m.cluster.seatOf(node)
	s.Members, s.Joins = m.running, m.data.keys > 0
	return m.cluster.startAt(s)
}

// limitBandwidth applies the flag -mbit to what each machine sends.
func (m *membership) limitBandwidth() error {
	if m.options.mbit == 0 {
		return nil
	}
	return m.runOnAll(fmt.Sprintf("tc qdisc replace dev lan root tbf rate %dmbit burst 256kb latency 100ms", m.options.mbit))
}

func (m *membership) runOnAll(command string) error {
	for machine := range m.cluster.machines.Len() {
		if err := m.run(machine, strings.Fields(command)...); err != nil {
			return err
		}
	}
	return nil
}

// run runs a command on a machine. It waits outside the machine's thread, which clients need in
// order to connect.
func (m *membership) run(machine int, command ...string) error {
	var output strings.Builder
	cmd := exec.CommandContext(m.cluster.ctx, command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = &output, &output
	err := m.cluster.machines.Machine(machine).In.Do(cmd.Start)
	if err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, &output)
	}
	return nil
}

// addNode starts a node on an unused machine, and waits until it serves clients.
func (m *membership) addNode(isStandby bool) error {
	node := m.used
	m.used++
	m.running = append(m.running, node)
	if err := m.operator.join(node, isStandby); err != nil {
		return err
	}
	return m.admit(node)
}

// admit sends clients to a node once it is ready.
func (m *membership) admit(node int) error {
	if err := m.operator.awaitReady(node); err != nil {
		return err
	}
	m.balancer.add(node)
	return nil
}

// withdraw takes the clients off a node, and then stops it.
func (m *membership) withdraw(node int, stop func(int) error) error {
	m.balancer.remove(node)
	m.running = without(m.running, node)
	return stop(node)
}

func without(all []int, node int) []int {
	return slices.DeleteFunc(slices.Clone(all), func(other int) bool { return other == node })
}

// dial returns an HTTP connection to a node, which closes when ctx is done.
func (m *membership) dial(ctx context.Context, node int) (*httpConnection, error) {
	return spawn.On(m.cluster.machineOf(node), func() (*httpConnection, error) {
		return dialHTTP(ctx, m.cluster.hosts[node]+requestPort)
	})
}

// withConnection calls use with a new connection to a node.
func (m *membership) withConnection(node int, use func(*httpConnection) error) error {
	ctx, cancel := context.WithTimeout(m.cluster.ctx, m.options.stepTimeout)
	defer cancel()
	conn, err := m.dial(ctx, node)
	if err != nil {
		return err
	}
	return use(conn)
}

// retryInterval is the delay between two attempts of retry, and so the resolution of the durations.
const retryInterval = 100 * time.Millisecond

// retry repeats an attempt until it succeeds, a node exits, or the step times out.
func (m *membership) retry(attempt func() error) error {
	for deadline := time.Now().Add(m.options.stepTimeout); ; {
		err := attempt()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("timed out after %v; -step-timeout sets that: %w", m.options.stepTimeout, err)
		}
		for _, node := range m.running {
			if p := m.cluster.processes[node]; p != nil && !p.Running() {
				return fmt.Errorf("node %d has exited: %v", node, p.Cmd.ProcessState)
			}
		}
		if err := m.sleep(retryInterval); err != nil {
			return err
		}
	}
}

func (m *membership) sleep(d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-m.cluster.ctx.Done():
		return m.cluster.ctx.Err()
	}
}

// written returns the bytes that the running nodes have written to their disks.
func (m *membership) written() (sum int64, _ error) {
	for _, node := range m.running {
		bytes, err := procField(m.cluster.processes[node].Cmd.Process.Pid, "io", "write_bytes")
		if err != nil {
			return 0, err
		}
		sum += bytes
	}
	return sum, nil
}

// settledWrites returns written, once it has not changed for two durations of the flag -each. By
// default that exceeds the delay before a tombstone is collected.
func (m *membership) settledWrites() (int64, error) {
	const maxPeriods = 15
	last := int64(-1)
	for range maxPeriods {
		now, err := m.written()
		if err != nil || now == last {
			return now, err
		}
		last = now
		if err := m.sleep(2 * m.options.each); err != nil {
			return 0, err
		}
	}
	log.Printf("%s: continuing although the nodes still write", m.cluster.store.name)
	return m.written()
}
