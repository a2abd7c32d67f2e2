package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

const (
	hostAddress = "127.0.0.1"
	// maxNodes is the maximum number of nodes in a cluster.
	maxNodes = 6
)

// agentTiming is the Timing of agent nodes. It is shorter than the default, so that tests wait
// less. Nodes of cmd/node use the default.
var agentTiming = paxos.Timing{BootstrapDelay: 1000, Replace: 3000, Recover: 500, Round: 500, HelloInterval: 300}

// Setup describes a cluster.
type Setup struct {
	// Size is the cluster size; 0 means 3.
	Size int
	// EPMD starts an EPMD server for the test. Agent nodes register with it, so that they and
	// Erlang nodes can find each other. See Cluster.EPMDPort.
	EPMD bool
	// Machine returns the host address of a node ("" if the node has no machine) and the Starter
	// for its process. nil places all nodes on loopback.
	Machine func(number int) (host string, on spawn.Starter)
	// EPMDPort is the port of the EPMD servers that the test runs itself, one per machine.
	EPMDPort uint16
	// Disk is the parent of the nodes' data directories; empty selects in-memory nodes. See
	// Cluster.Disk.
	Disk string
	// Silence is the silence timeout of agent nodes; 0 selects expect.Silence. Nodes of cmd/node
	// and of JoinAs always have expect.ProductSilence.
	Silence time.Duration
	// Program is the executable of agent nodes; "" selects the test binary. Env returns additional
	// environment variables for a node.
	Program string
	Env     func(number int) []string
}

// Cluster is the set of nodes of one test, numbered from 1.
type Cluster struct {
	t        testing.TB
	setup    Setup
	cookie   string
	epmdPort uint16
	ports    []int
	mu       sync.Mutex
	running  map[int]*spawn.Process
	logs     map[int]*spawn.Logs
}

// New returns a cluster without nodes. Its nodes are killed when the test finishes.
func New(t testing.TB, o Setup) *Cluster {
	t.Helper()
	if o.Size == 0 {
		o.Size = 3
	}
	o.Silence = cmp.Or(o.Silence, expect.Silence)
	free := ports.Free(t, maxNodes)
	c := &Cluster{t: t, setup: o, cookie: fmt.Sprintf("c%x", rand.Uint64()), ports: free,
		running: make(map[int]*spawn.Process), logs: make(map[int]*spawn.Logs)}
	t.Cleanup(c.cleanup)
	if o.EPMD {
		l, err := net.Listen("tcp", net.JoinHostPort(hostAddress, "0"))
		require.NoError(t, err)
		s := epmd.Serve(l)
		t.Cleanup(s.Close)
		o.EPMDPort = uint16(l.Addr().(*net.TCPAddr).Port)
	}
	c.epmdPort = o.EPMDPort
	return c
}

// Cookie returns the cluster's cookie.
func (c *Cluster) Cookie() string { return c.cookie }

// EPMDPort returns the port of the cluster's EPMD, or 0 if it has none.
func (c *Cluster) EPMDPort() uint16 { return c.epmdPort }

// Start creates a cluster, starts nodes 1 to n and waits until they are ready.
func Start(t testing.TB, n int, o Setup) (*Cluster, []*Node) {
	t.Helper()
	c := New(t, o)
	var nodes []*Node
	for i := range n {
		nodes = append(nodes, c.StartNode(i+1))
	}
	c.WaitReady(nodes...)
	return c, nodes
}

// Name returns the name of a node on loopback.
func Name(number int) string { return config.Config{Host: hostAddress}.NameOf(number) }

// machine returns the host address of a node and the Starter for its process.
func (c *Cluster) machine(number int) (host string, on spawn.Starter) {
	if c.setup.Machine != nil {
		return c.setup.Machine(number)
	}
	return hostAddress, spawn.Main()
}

// Name returns the name of one of the cluster's nodes.
func (c *Cluster) Name(number int) string {
	host, _ := c.machine(number)
	return config.Config{Host: host}.NameOf(number)
}

func (c *Cluster) address(number int) string {
	host, _ := c.machine(number)
	return net.JoinHostPort(host, strconv.Itoa(c.ports[number-1]))
}

// At returns a node as NAME:PORT, the form that "paxoskv doctor" takes.
func (c *Cluster) At(number int) string {
	return fmt.Sprintf("%s:%d", c.Name(number), c.ports[number-1])
}

// cleanup kills all processes. It fails the test if a log shows a panic or a data race, and prints
// the logs if the test failed.
func (c *Cluster) cleanup() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.running {
		p.Kill()
	}
	for number, l := range c.logs {
		if sign := l.Fault(); sign != "" {
			c.t.Errorf("the log of %s contains %q", Name(number), sign)
		}
	}
	if !c.t.Failed() {
		return
	}
	for number := 1; number <= maxNodes; number++ {
		if l := c.logs[number]; l != nil {
			c.t.Logf("log of %s:\n%s", Name(number), l.Excerpt())
		}
	}
}

// StartNode starts or restarts an agent node. Each change function may modify its configuration.
func (c *Cluster) StartNode(number int, change ...func(*agent.Config)) *Node {
	c.t.Helper()
	return c.StartAgent("", number, change...)
}

// StartAgent is StartNode with another build of the agent, such as an earlier release, unless
// program is empty.
func (c *Cluster) StartAgent(program string, number int, change ...func(*agent.Config)) *Node {
	c.t.Helper()
	n := c.LaunchAgent(program, number, change...)
	require.NoError(c.t, n.Started(), "%s starts", n.Name)
	return n
}

// LaunchAgent is StartAgent without the wait for the node.
func (c *Cluster) LaunchAgent(program string, number int, change ...func(*agent.Config)) *Node {
	c.t.Helper()
	a := agent.Config{Name: c.Name(number), Silence: c.setup.Silence, Cookie: c.cookie, Listen: c.address(number),
		EPMD: c.epmdPort, Addresses: make(map[string]string), Size: c.setup.Size, Timing: agentTiming}
	for other := 1; other <= maxNodes; other++ {
		if host, _ := c.machine(other); other != number && host != "" {
			a.Addresses[c.Name(other)] = c.address(other)
			a.Connect = append(a.Connect, c.Name(other))
		}
	}
	if c.setup.Disk != "" {
		a.Disk = c.Disk(number)
	}
	for _, f := range change {
		f(&a)
	}
	text, err := json.Marshal(a)
	require.NoError(c.t, err)
	self, err := os.Executable()
	require.NoError(c.t, err)
	env := []string{agent.ConfigEnv + "=" + string(text)}
	p := c.start(number, cmp.Or(program, c.setup.Program, self), nil, env)
	return newNode(c, number, p)
}

// Silence returns the silence timeout of agent nodes.
func (c *Cluster) Silence() time.Duration { return c.setup.Silence }

// Disk returns the data directory of a node.
func (c *Cluster) Disk(number int) string { return filepath.Join(c.setup.Disk, c.Name(number)) }

// StartShell starts or restarts a node of cmd/node with additional flags, and waits until its shell
// replies.
func (c *Cluster) StartShell(number int, flags ...string) *Shell {
	c.t.Helper()
	return c.StartProgram(Program(c.t), number, flags...)
}

// StartProgram is StartShell with another build of the program, such as an earlier release.
func (c *Cluster) StartProgram(program string, number int, flags ...string) *Shell {
	c.t.Helper()
	var routes []string
	for other := 1; other <= maxNodes; other++ {
		routes = append(routes, fmt.Sprintf("%s:%d", Name(other), c.ports[other-1]))
	}
	args := []string{
		strconv.Itoa(number), "--size", strconv.Itoa(c.setup.Size),
		"--port", strconv.Itoa(c.ports[number-1]), "--routes", strings.Join(routes, ","),
	}
	if c.setup.Disk != "" {
		args = append(args, "--data-dir", c.Disk(number))
	}
	env := []string{"HOME=" + os.TempDir()}
	if !slices.Contains(flags, "--cookie") { // a node refuses a variable that a flag hides
		env = append(env, config.EnvOf("cookie")+"="+c.cookie)
	}
	p := c.start(number, program, append(args, flags...), env)
	s := newShell(c, number, p)
	reply, err := s.Do("cluster")
	require.NoError(c.t, err, "%s starts", Name(number))
	if strings.HasPrefix(reply, "{error,{bad_command,") {
		s.prefix = ""
	}
	return s
}

// Run starts cmd/node with the given environment and arguments, such as "local".
func (c *Cluster) Run(env []string, args ...string) *Shell {
	c.t.Helper()
	p, err := spawn.Start(spawn.Main(), &spawn.Logs{}, Program(c.t), args, env)
	require.NoError(c.t, err)
	c.t.Cleanup(p.Kill)
	return newShell(c, 0, p)
}

func (c *Cluster) start(number int, program string, args, env []string) *spawn.Process {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.running[number]; old != nil {
		require.False(c.t, old.Running(), "%s is already running", Name(number))
	}
	if c.logs[number] == nil {
		c.logs[number] = &spawn.Logs{}
	}
	env = append(env, "GORACE=atexit_sleep_ms=0")
	if c.setup.Env != nil {
		env = append(env, c.setup.Env(number)...)
	}
	_, on := c.machine(number)
	p, err := spawn.Start(on, c.logs[number], program, args, env)
	require.NoError(c.t, err)
	c.running[number] = p
	return p
}

// WaitReady waits until the nodes are fully connected, have a quorum, and fill as many seats as
// they can with voting members.
func (c *Cluster) WaitReady(nodes ...*Node) {
	c.t.Helper()
	c.WaitSeatsOnAll(len(nodes), min(len(nodes), c.setup.Size), nodes...)
}

// WaitSeatsOnAll is WaitSeats on each of the nodes.
func (c *Cluster) WaitSeatsOnAll(connected, seats int, nodes ...*Node) {
	c.t.Helper()
	for _, n := range nodes {
		n.WaitSeats(connected, seats)
	}
}

// WaitSeats waits until the node reports the given numbers of connected nodes and members, and a
// quorum. No member may still be merging, including the node itself.
func (n *Node) WaitSeats(nodes, seats int) {
	t := n.cluster.t
	t.Helper()
	expect.Eventually(t, fmt.Sprintf("%s sees %d nodes and %d seats", n.Name, nodes, seats), func() (bool, any) {
		i := n.Cluster()
		seated := len(i.Members) == seats && len(i.Nodes) == nodes
		merged := !slices.ContainsFunc(i.Unmerged, func(name string) bool { return slices.Contains(i.Members, name) })
		return seated && merged && i.Quorum && (i.Voting || !slices.Contains(i.Members, n.Name)), i
	})
}
