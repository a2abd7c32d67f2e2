package cluster

import (
	"cmp"
	"fmt"
	"syscall"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/agent"
	"github.com/paxoskv/paxoskv/tests/spawn"
)

// DefaultTimeout is for calls of the API without a timeout.
const DefaultTimeout = 30 * time.Second

// grace is how much later than its timeout a call may return.
const grace = 30 * time.Second

// Node is a node that a test controls through the API. Its methods are safe for concurrent
// use. Those that call the API return its errors, or spawn.ErrNoReply; the others fail the test.
type Node struct {
	*spawn.Process
	Name    string
	Number  int
	cluster *Cluster
	// Agent takes requests to a node that may end meanwhile.
	Agent spawn.Client
}

func newNode(c *Cluster, number int, p *spawn.Process) *Node {
	return &Node{Process: p, Name: c.Name(number), Number: number, cluster: c, Agent: spawn.NewClient(p)}
}

// Started waits until the node answers.
func (n *Node) Started() error {
	return n.Agent.Call("Peers", struct{}{}, &[]string{}, DefaultTimeout+grace)
}

// Pause stops the process with SIGSTOP, and Continue lets it go on.
func (n *Node) Pause()    { require.NoError(n.cluster.t, n.Signal(syscall.SIGSTOP)) }
func (n *Node) Continue() { require.NoError(n.cluster.t, n.Signal(syscall.SIGCONT)) }

// Restart starts the node again after Kill, as a new process with a new agent; n cannot
// be used any more.
func (n *Node) Restart() *Node { return n.cluster.StartNode(n.Number) }

// Result is the result of a call of the store's API. Its Ties lack Keys.
type Result struct {
	paxoskv.Entry
	// Took is how long the call took on the node.
	Took time.Duration
}

// Options are those of a call. Without a Timeout it has DefaultTimeout.
type Options = agent.Options

func (n *Node) call(method string, key, value any, opts []Options) (Result, error) {
	r := agent.Request{Key: n.encode(key), Value: n.encode(value)}
	if len(opts) > 0 {
		r.Options = opts[0]
	}
	r.Timeout = cmp.Or(r.Timeout, DefaultTimeout)
	var reply agent.Reply
	if err := n.Agent.Call(method, r, &reply, r.Timeout+grace); err != nil {
		return Result{}, fmt.Errorf("%s: %w", n.Name, err)
	}
	res := Result{reply.Entry, time.Duration(reply.Ended - reply.Began)}
	if reply.Err != nil {
		return res, reply.Err
	}
	var err error
	res.Value, err = term.Decode(reply.Raw)
	return res, err
}

func (n *Node) encode(v any) term.Raw {
	raw, err := term.Encode(v)
	require.NoError(n.cluster.t, err)
	return raw
}

// Put calls paxoskv.Put on the node.
func (n *Node) Put(key, value any, opts ...Options) (Result, error) {
	return n.call("Put", key, value, opts)
}

// Get is paxoskv.Get.
func (n *Node) Get(key any, opts ...Options) (Result, error) {
	return n.call("Get", key, nil, opts)
}

// Loss is what While reported, and when, in the time of agent.Now.
type Loss struct {
	Err error
	At  int64
}

// Lost calls paxoskv.While on the node, and returns why its context ended.
func (n *Node) Lost(key any, rev paxoskv.Rev, timeout time.Duration) <-chan Loss {
	lost, l := make(chan Loss, 1), agent.Loss{Key: n.encode(key), Rev: rev, Timeout: timeout}
	go func() {
		var result agent.LossResult
		err := n.Agent.Call("Lost", l, &result, timeout+grace)
		if err == nil && result.Err != nil {
			err = result.Err
		}
		lost <- Loss{Err: err, At: result.At}
	}()
	return lost
}

// mustCall calls a method of the agent that fails only if the test is wrong, or the node hangs.
func mustCall[R any](n *Node, method string, args any, timeout time.Duration) (reply R) {
	n.cluster.t.Helper()
	require.NoError(n.cluster.t, n.Agent.Call(method, args, &reply, timeout+grace), "%s: %s", n.Name, method)
	return reply
}

// none is for methods without arguments or without a result.
type none = struct{}

// Cluster is what the node knows about its cluster.
func (n *Node) Cluster() agent.Cluster {
	return mustCall[agent.Cluster](n, "Cluster", none{}, DefaultTimeout)
}

// Peers lists the connected nodes.
func (n *Node) Peers() []string { return mustCall[[]string](n, "Peers", none{}, DefaultTimeout) }

// Creation is the creation of another node, if this node's store knows that it is
// connected; else 0.
func (n *Node) Creation(name string) uint32 {
	return mustCall[uint32](n, "Creation", name, DefaultTimeout)
}

// Connect and Disconnect are the methods of dist.Wire.
func (n *Node) Connect(name string)    { mustCall[none](n, "Connect", name, DefaultTimeout) }
func (n *Node) Disconnect(name string) { mustCall[none](n, "Disconnect", name, DefaultTimeout) }

// Spawn starts a process that keys can be tied to.
func (n *Node) Spawn() etf.Pid { return mustCall[etf.Pid](n, "Spawn", none{}, DefaultTimeout) }

// Exit ends a process of the node in order, KillPID as an untrappable kill does.
func (n *Node) Exit(pid etf.Pid, reason string) {
	mustCall[none](n, "End", agent.End{PID: pid, Reason: reason}, DefaultTimeout)
}

// KillPID: see Exit.
func (n *Node) KillPID(pid etf.Pid) {
	mustCall[none](n, "End", agent.End{PID: pid, Kill: true}, DefaultTimeout)
}

// Retained is what the node still holds.
func (n *Node) Retained() agent.Retained {
	return mustCall[agent.Retained](n, "Retained", none{}, DefaultTimeout)
}

// Flood makes the node do many puts at once.
func (n *Node) Flood(f agent.Flood) agent.FloodResult {
	return mustCall[agent.FloodResult](n, "Flood", f, f.Timeout)
}

// Work makes the node do everything that a program does with a store, for that many rounds in
// each lane.
func (n *Node) Work(w agent.Work) { mustCall[none](n, "Work", w, w.Timeout) }

// Usage is what the node's program takes, without garbage. If a file is named, it gets a heap
// profile.
func (n *Node) Usage(profile string) agent.Usage {
	return mustCall[agent.Usage](n, "Usage", profile, DefaultTimeout)
}

// Watch makes the node watch all keys, which have to be atoms. Watched returns the events so far.
func (n *Node) Watch() { mustCall[none](n, "Watch", none{}, DefaultTimeout) }
func (n *Node) Watched() []agent.WatchEvent {
	return mustCall[[]agent.WatchEvent](n, "Watched", none{}, DefaultTimeout)
}
