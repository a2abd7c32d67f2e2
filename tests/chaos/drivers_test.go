//go:build linux

package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/agent"
	"github.com/paxoskv/paxoskv/tests/beam"
	"github.com/paxoskv/paxoskv/tests/cluster"
	"github.com/paxoskv/paxoskv/tests/parts"
)

// driver makes a put, release or empty through one interface of the product.
type driver interface {
	do(r *rand.Rand, o *operation) answer
	// supports reports whether the interface itself has a kind of call, or a kind of tie.
	supports(o *operation) bool
}

// farDeadline is the deadline of a put that is tied to one. No run, and no jump of a clock, reaches it.
const farDeadline = 365 * 24 * time.Hour

// library drives the Erlang client library on an Erlang node of its own.
type library struct {
	w    *world
	node *beam.Node
}

func (w *world) newLibrary() library {
	var names []string
	for _, h := range w.hosts {
		names = append(names, "'"+h.node.Name+"'")
	}
	dir := beam.All()[0].BuildClient(w.t, "../../clients/erlang/paxos_kv")
	e := w.startErlang("library", "-pa", dir+"/ebin", "-paxos_kv", "nodes", "["+strings.Join(names, ",")+"]")
	require.Equal(w.t, "{ok,[paxos_kv]}", e.Eval("application:ensure_all_started(paxos_kv)"))
	return library{w, e}
}

func (library) supports(*operation) bool { return true }

func (l library) do(_ *rand.Rand, o *operation) answer {
	options := fmt.Sprintf("{timeout, %d}", o.timeout.Milliseconds())
	switch o.kind {
	case emptyOp:
		return l.w.erlangAnswer(l.node.Eval("paxos_kv:empty(%s, [%s])", o.bucket, options))
	case releaseOp:
		rev := o.target
		return l.w.erlangAnswer(l.node.Eval("paxos_kv:release(%s, {%d, <<%q>>, %d}, [%s])",
			o.key, rev.Counter, rev.Proposer.Name, rev.Proposer.Incarnation, options))
	}
	if o.bucket != "" {
		options += fmt.Sprintf(", {bucket, %s}", o.bucket)
	}
	switch o.tie {
	case toProcess:
		options += ", {pid, self()}" // the evaluator, which runs until the end
	case toDeadline:
		options += fmt.Sprintf(", {until, %d}", time.Now().Add(farDeadline).UnixMilli())
	}
	return l.w.erlangAnswer(l.node.Eval("paxos_kv:put(%s, %s, [rev, %s])", o.key, o.value, options))
}

// command drives the node command: each call is a process on the clients' machine.
type command struct {
	w       *world
	program string
}

func (w *world) newCommand() command { return command{w, cluster.Program(w.t)} }

// The command has no release, and its process does not outlive a put.
func (command) supports(o *operation) bool { return o.kind != releaseOp && o.tie != toProcess }

// Exit statuses of the command.
const (
	statusFailed   = 1
	statusNoQuorum = 4
	statusUnknown  = 5
	statusTaken    = 6
)

func (c command) do(r *rand.Rand, o *operation) answer {
	w, m := c.w, c.w.Machine(c.w.nodes)
	if o.kind == releaseOp {
		return w.releaseInGo(r, o)
	}
	args := []string{"empty", o.bucket}
	if o.kind == putOp {
		args = []string{"put", o.key, o.value, "--output", "json"}
		if o.bucket != "" {
			args = append(args, "--bucket", o.bucket)
		}
		if o.tie == toDeadline {
			args = append(args, "--until", fmt.Sprint(time.Now().Add(farDeadline).UnixMilli()))
		}
	}
	for _, h := range w.availableFirst(r) {
		args = append(args, "--at", w.cluster.Name(h.index+1))
	}
	cmd := exec.Command(c.program, append(args, "--timeout", o.timeout.String(), "--host", m.Addr.String())...)
	cmd.Env = append(parts.Environ(), config.EnvOf("cookie")+"="+w.cluster.Cookie(), fmt.Sprint("ERL_EPMD_PORT=", w.cluster.EPMDPort()))
	out, errs, status, err := m.In.Run(cmd)
	assert.NoError(w.t, err)
	a := answer{end: now(), err: fmt.Errorf("exit status %d: %s", status, strings.Join(strings.Fields(errs), " "))}
	switch {
	case status == 0 && o.kind == emptyOp:
		a.outcome, a.err = absent, nil
	case status == 0 || status == statusTaken:
		var entry struct {
			Value string
			Rev   paxoskv.Rev
		}
		assert.NoError(w.t, json.Unmarshal([]byte(out), &entry), "%v: %s", args, out)
		a.outcome, a.got, a.rev, a.err = found, entry.Value, internalRev(entry.Rev), nil
	case status == statusFailed || status == statusNoQuorum:
		a.outcome = refused
	default:
		assert.Equal(w.t, statusUnknown, status, "%v: %s", args, errs)
	}
	return a
}

// availableFirst returns copies of the hosts in random order, those with a running node first.
func (w *world) availableFirst(r *rand.Rand) []host {
	w.mu.Lock()
	defer w.mu.Unlock()
	var available, busy []host
	for _, i := range r.Perm(len(w.hosts)) {
		if h := w.hosts[i]; h.busy {
			busy = append(busy, host{index: i, node: h.node})
		} else {
			available = append(available, host{index: i, node: h.node})
		}
	}
	return append(available, busy...)
}

// errNoNode is the result of a call in Go while all nodes are down.
var errNoNode = errors.New("no node runs")

// releaseInGo releases an entry through the Go API of a node.
func (w *world) releaseInGo(r *rand.Rand, o *operation) answer {
	n := w.availableFirst(r)[0].node
	if n == nil {
		return answer{end: now(), outcome: refused, err: errNoNode}
	}
	key, err := term.Encode(etf.Atom(o.key))
	assert.NoError(w.t, err)
	rev := paxoskv.Rev{Token: o.target.Counter, Node: o.target.Proposer.Name, Incarnation: o.target.Proposer.Incarnation}
	var reply agent.Reply
	err = n.Agent.Call("Release", agent.Request{Key: key, Rev: rev, Options: agent.Options{Timeout: o.timeout}}, &reply, time.Minute)
	if err == nil && reply.Err == nil {
		return answer{end: now(), outcome: absent}
	} else if err == nil {
		err = reply.Err
	}
	return goAnswer(n, cluster.Result{}, err)
}

// getInGo reads a key through the Go API of a node.
func (w *world) getInGo(r *rand.Rand, o *operation) answer {
	n := w.availableFirst(r)[0].node
	if n == nil {
		return answer{end: now(), outcome: refused, err: errNoNode}
	}
	got, err := n.Get(etf.Atom(o.key), cluster.Options{Bucket: o.bucket, Timeout: o.timeout})
	return goAnswer(n, got, err)
}
