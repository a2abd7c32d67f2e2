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
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// DefaultTimeout applies to API calls that specify no timeout.
const DefaultTimeout = 30 * time.Second

// grace is how much later than its timeout a call may return.
const grace = 30 * time.Second

// Node is an agent node, which a test controls through the Go API. Its methods are safe for
// concurrent use. Methods that call the API return its errors or spawn.ErrNoReply; all others fail
// the test on an error.
type Node struct {
	*spawn.Process
	Name    string
	Number  int
	cluster *Cluster
	// Agent calls the node directly, for tests in which the node may exit during a call.
	Agent spawn.Client
}

func newNode(c *Cluster, number int, p *spawn.Process) *Node {
	return &Node{Process: p, Name: c.Name(number), Number: number, cluster: c, Agent: spawn.NewClient(p)}
}

// Started waits until the node replies to a request.
func (n *Node) Started() error {
	return n.Agent.Call("Peers", struct{}{}, &[]string{}, DefaultTimeout+grace)
}

// Pause suspends the process with SIGSTOP, and Continue resumes it.
func (n *Node) Pause()    { require.NoError(n.cluster.t, n.Signal(syscall.SIGSTOP)) }
func (n *Node) Continue() { require.NoError(n.cluster.t, n.Signal(syscall.SIGCONT)) }

// Restart starts a new process for the node after Kill and returns it. n is invalid afterwards.
func (n *Node) Restart() *Node { return n.cluster.StartNode(n.Number) }

// Result is the result of an API call. Ties.Keys is always nil.
type Result struct {
	paxoskv.Entry
	// Took is how long the call took on the node.
	Took time.Duration
}

// Options are the options of an API call. A zero Timeout selects DefaultTimeout.
type Options = agent.Options

func (n *Node) call(method string, key, value any, rev paxoskv.Rev, opts []Options) (Result, error) {
	r := agent.Request{Key: n.encode(key), Value: n.encode(value), Rev: rev}
	if len(opts) > 0 {
		r.Options = opts[0]
	}
	r.Timeout = cmp.Or(r.Timeout, DefaultTimeout)
	var reply agent.Reply
	if err := n.Agent.Call(method, r, &reply, r.Timeout+grace); err != nil {
		return Result{}, fmt.Errorf("%s: %w", n.Name, err)
	}
	res := Result{reply.Entry, time.Duration(reply.Ended - reply.Began)}
	var err error
	if len(reply.Raw) > 0 { // ErrChanged comes with an entry, and a delete has none
		res.Value, err = term.Decode(reply.Raw)
	}
	if reply.Err != nil {
		return res, reply.Err
	}
	return res, err
}

func (n *Node) encode(v any) term.Raw {
	raw, err := term.Encode(v)
	require.NoError(n.cluster.t, err)
	return raw
}

// Put calls paxoskv.Put on the node.
func (n *Node) Put(key, value any, opts ...Options) (Result, error) {
	return n.call("Put", key, value, paxoskv.Rev{}, opts)
}

// Get calls paxoskv.Get on the node.
func (n *Node) Get(key any, opts ...Options) (Result, error) {
	return n.call("Get", key, nil, paxoskv.Rev{}, opts)
}

// Swap calls Store.Swap on the node.
func (n *Node) Swap(key any, rev paxoskv.Rev, value any, opts ...Options) (Result, error) {
	return n.call("Swap", key, value, rev, opts)
}

// Delete calls Store.Delete on the node.
func (n *Node) Delete(key any, rev paxoskv.Rev, opts ...Options) error {
	_, err := n.call("Delete", key, nil, rev, opts)
	return err
}

// Append calls Store.Update on the node, to append a suffix to the string that the key has.
func (n *Node) Append(key any, suffix string, opts ...Options) (Result, error) {
	return n.call("Append", key, suffix, paxoskv.Rev{}, opts)
}

// List lists the string keys with a prefix on the node. Their values must be strings.
func (n *Node) List(kind agent.ListingKind, prefix string, o Options) (map[string]agent.ListedEntry, error) {
	o.Timeout = cmp.Or(o.Timeout, DefaultTimeout)
	var reply agent.Listed
	if err := n.Agent.Call("List", agent.Listing{Kind: kind, Prefix: prefix, Options: o}, &reply, o.Timeout+grace); err != nil {
		return nil, fmt.Errorf("%s: %w", n.Name, err)
	}
	if reply.Err != nil {
		return nil, reply.Err
	}
	return reply.Entries, nil
}

// Renew calls Store.Renew on the node, with the deadline of the options.
func (n *Node) Renew(key any, rev paxoskv.Rev, o Options) (Result, error) {
	return n.call("Renew", key, nil, rev, []Options{o})
}

// Release calls Store.Release on the node, if the key's entry has that rev.
func (n *Node) Release(key any, rev paxoskv.Rev, opts ...Options) error {
	_, err := n.call("Release", key, nil, rev, opts)
	return err
}

// Loss is the cause with which the context of While was canceled, and the time as reported by
// agent.Now.
type Loss struct {
	Err error
	At  int64
}

// Lost calls paxoskv.While on the node. The channel receives the result when that context is
// canceled.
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

// mustCall calls an agent method and fails the test on an error.
func mustCall[R any](n *Node, method string, args any, timeout time.Duration) (reply R) {
	n.cluster.t.Helper()
	require.NoError(n.cluster.t, n.Agent.Call(method, args, &reply, timeout+grace), "%s: %s", n.Name, method)
	return reply
}

// none is the argument or result of a method that has none.
type none = struct{}

// Cluster returns the node's view of its cluster.
func (n *Node) Cluster() agent.Cluster {
	return mustCall[agent.Cluster](n, "Cluster", none{}, DefaultTimeout)
}

// Peers lists the connected nodes.
func (n *Node) Peers() []string { return mustCall[[]string](n, "Peers", none{}, DefaultTimeout) }

// Creation returns the creation of a peer, or 0 unless this node's store considers it connected.
func (n *Node) Creation(name string) uint32 {
	return mustCall[uint32](n, "Creation", name, DefaultTimeout)
}

// Connect and Disconnect call the methods of the node's dist.Wire.
func (n *Node) Connect(name string)    { mustCall[none](n, "Connect", name, DefaultTimeout) }
func (n *Node) Disconnect(name string) { mustCall[none](n, "Disconnect", name, DefaultTimeout) }

// Spawn starts a process that keys can be tied to.
func (n *Node) Spawn() etf.Pid { return mustCall[etf.Pid](n, "Spawn", none{}, DefaultTimeout) }

// Exit makes a process from Spawn exit with a reason.
func (n *Node) Exit(pid etf.Pid, reason string) {
	mustCall[none](n, "End", agent.End{PID: pid, Reason: reason}, DefaultTimeout)
}

// KillPID terminates a process from Spawn with an untrappable kill.
func (n *Node) KillPID(pid etf.Pid) {
	mustCall[none](n, "End", agent.End{PID: pid, Kill: true}, DefaultTimeout)
}

// Retained counts the state that the node keeps for keys and their ties.
func (n *Node) Retained() agent.Retained {
	return mustCall[agent.Retained](n, "Retained", none{}, DefaultTimeout)
}

// SentBytes returns the size of the messages that the node has sent to other nodes.
func (n *Node) SentBytes() uint64 { return mustCall[uint64](n, "SentBytes", none{}, DefaultTimeout) }

// SentMessages returns the number of messages that the node's store has sent to other nodes.
func (n *Node) SentMessages() uint64 {
	return mustCall[uint64](n, "SentMessages", none{}, DefaultTimeout)
}

// Flood runs many concurrent puts on the node.
func (n *Node) Flood(f agent.Flood) agent.FloodResult {
	return mustCall[agent.FloodResult](n, "Flood", f, f.Timeout)
}

// Work runs a mixed workload on the node.
func (n *Node) Work(w agent.Work) { mustCall[none](n, "Work", w, w.Timeout) }

// Usage returns the resource usage of the node's process after garbage collection. It writes a heap
// profile to the file profile, unless that is empty.
func (n *Node) Usage(profile string) agent.Usage {
	return mustCall[agent.Usage](n, "Usage", profile, DefaultTimeout)
}

// Watch records the events of all keys, which must be atoms. Watched returns the events so far.
func (n *Node) Watch() { mustCall[none](n, "Watch", none{}, DefaultTimeout) }
func (n *Node) Watched() []agent.WatchEvent {
	return mustCall[[]agent.WatchEvent](n, "Watched", none{}, DefaultTimeout)
}
