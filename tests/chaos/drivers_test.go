//go:build linux

package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// driver makes a call through one interface of the product.
type driver interface {
	do(r *rand.Rand, o *operation) answer
	// supports reports whether the interface itself has a kind of call, or a kind of tie.
	supports(o *operation) bool
}

// farDeadline is the deadline of a put that is tied to one. No run, and no jump of a clock, reaches
// it.
const farDeadline = 365 * 24 * time.Hour

// library drives the Erlang client library on an Erlang node of its own.
type library struct {
	w    *world
	node *beam.Node
}

// newLibrary starts an Erlang node with the library that was built in dir, and with further flags
// of erl.
func (w *world) newLibrary(name, dir string, flags ...string) library {
	var names []string
	for _, h := range w.hosts {
		names = append(names, "'"+w.cluster.Name(h.index+1)+"'")
	}
	e := w.startErlang(name, append(flags, "-pa", dir+"/ebin", "-paxos_kv", "nodes", "["+strings.Join(names, ",")+"]")...)
	require.Equal(w.t, "{ok,[paxos_kv]}", e.Eval("application:ensure_all_started(paxos_kv)"))
	return library{w, e}
}

func (library) supports(*operation) bool { return true }

func (l library) do(_ *rand.Rand, o *operation) answer {
	options := fmt.Sprintf("{timeout, %d}", o.timeout.Milliseconds())
	rev := fmt.Sprintf("{%d, <<%q>>, %d}", o.target.Counter, o.target.Proposer.Name, o.target.Proposer.Incarnation)
	switch o.kind {
	case emptyOp:
		return l.eval("paxos_kv:empty(%s, [%s])", o.bucket, options)
	case getOp:
		return l.eval("paxos_kv:get(%s, [rev, %s])", o.key, options)
	case releaseOp, deleteOp:
		return l.eval("paxos_kv:%s(%s, %s, [%s])", o.kind, o.key, rev, options)
	case swapOp:
		return l.eval("paxos_kv:swap(%s, %s, %s, [%s])", o.key, rev, o.term(), options)
	case updateOp:
		return l.eval("paxos_kv:update(%s, fun({ok, V}) -> V ++ %[2]q; (_) -> %[2]q end, [%s])", o.key, o.value, options)
	}
	if o.bucket != "" {
		options += fmt.Sprintf(", {bucket, %s}", o.bucket)
	}
	switch o.tie {
	case toProcess:
		options += ", {pid, self()}" // the evaluator, which runs until the end
	case toDeadline:
		options += fmt.Sprintf(", {until, %d}", time.Now().Add(farDeadline).UnixMilli())
	case mutable:
		options += ", mutable"
	}
	return l.eval("paxos_kv:put(%s, %s, [rev, %s])", o.key, o.term(), options)
}

func (l library) eval(format string, args ...any) answer {
	return l.w.erlangAnswer(l.node.Eval(format, args...))
}

// term returns the value of a put or a swap as an Erlang term. That of a register is a string,
// because an atom has at most 255 characters.
func (o *operation) term() string {
	if o.kind == swapOp || o.tie == mutable {
		return strconv.Quote(o.over + o.value)
	}
	return o.value
}

// command drives the node command: each call is a process on the clients' machine.
type command struct {
	w       *world
	program string
	// input is its standard input.
	input string
}

func (w *world) newCommand() command { return command{w: w, program: cluster.Program(w.t)} }

// The command has no release and no update, and its process does not outlive a put.
func (command) supports(o *operation) bool {
	return o.kind != releaseOp && o.kind != updateOp && o.tie != toProcess
}

// Exit statuses of the command.
const (
	statusFailed   = 1
	statusNotFound = 3
	statusNoQuorum = 4
	statusUnknown  = 5
	statusTaken    = 6 // also of a swap or a delete that found another entry
	statusFull     = 8
)

// commandLine returns the arguments of the command for a call, without those that select a node.
func commandLine(o *operation) []string {
	if o.kind == emptyOp {
		return []string{"empty", o.bucket}
	}
	args := []string{string(o.kind), o.key}
	if o.value != "" {
		args = append(args, o.term())
	}
	if !o.target.IsZero() {
		args = append(args, "--rev", publicRev(o.target).String())
	}
	if o.bucket != "" {
		args = append(args, "--bucket", o.bucket)
	}
	switch o.tie {
	case toDeadline:
		args = append(args, "--until", fmt.Sprint(time.Now().Add(farDeadline).UnixMilli()))
	case mutable:
		args = append(args, "--mutable")
	}
	return append(args, "--output", "json")
}

// run runs the command with all nodes as its targets.
func (c command) run(r *rand.Rand, timeout time.Duration, args ...string) (out, errs string, status int) {
	w, m := c.w, c.w.Machine(c.w.nodes)
	for _, h := range w.availableFirst(r) {
		args = append(args, "--at", w.cluster.Name(h.index+1))
	}
	cmd := exec.Command(c.program, append(args, "--timeout", timeout.String(), "--host", m.Addr.String())...)
	cmd.Env = append(parts.Environ(), config.EnvOf("cookie")+"="+w.cluster.Cookie(), fmt.Sprint("ERL_EPMD_PORT=", w.cluster.EPMDPort()))
	cmd.Stdin = strings.NewReader(c.input)
	out, errs, status, err := m.In.Run(cmd)
	assert.NoError(w.t, err)
	return out, errs, status
}

func (c command) do(r *rand.Rand, o *operation) answer {
	w, args := c.w, commandLine(o)
	if o.kind == releaseOp {
		return w.releaseInGo(r, o)
	}
	out, errs, status := c.run(r, o.timeout, args...)
	a := answer{end: now(), err: fmt.Errorf("exit status %d: %s", status, strings.Join(strings.Fields(errs), " "))}
	switch {
	case status == 0 && (o.kind == emptyOp || o.kind == deleteOp):
		a.outcome, a.err = absent, nil
	case status == statusNotFound && o.kind != putOp && o.kind != emptyOp:
		a.outcome = absent
	case status == 0 || status == statusTaken:
		var entry struct {
			Value string
			Rev   paxoskv.Rev
		}
		assert.NoError(w.t, json.Unmarshal([]byte(out), &entry), "%v: %s", args, out)
		a.outcome, a.got, a.rev, a.err = found, strings.Trim(entry.Value, `"`), internalRev(entry.Rev), nil
		if status == statusTaken && o.kind != putOp {
			a.outcome = changed
		}
	case status == statusFailed || status == statusNoQuorum || status == statusFull && w.o.mayBeFull():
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
	return erasureAnswer(n, n.Release(etf.Atom(o.key), publicRev(o.target), cluster.Options{Timeout: o.timeout}))
}

// erasureAnswer is goAnswer for a release or a delete.
func erasureAnswer(n *cluster.Node, err error) answer {
	if err == nil {
		return answer{end: now(), outcome: absent}
	} else if errors.Is(err, paxoskv.ErrChanged) { // Delete does not return the entry
		return answer{end: now(), outcome: refused, err: err}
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

// goAPI drives the Go API of a random node, for calls on registers.
type goAPI struct{ w *world }

func (goAPI) supports(o *operation) bool { return o.kind != releaseOp && o.kind != emptyOp }

func (g goAPI) do(r *rand.Rand, o *operation) answer {
	n, _ := g.w.anyNode(r)
	if n == nil {
		return answer{end: now(), outcome: refused, err: errNoNode}
	}
	key, options := registerKey(o.key), cluster.Options{Timeout: o.timeout, Mutable: o.tie == mutable}
	var got cluster.Result
	var err error
	switch o.kind {
	case putOp:
		got, err = n.Put(key, o.value, options)
	case swapOp:
		got, err = n.Swap(key, publicRev(o.target), o.over+o.value, options)
	case updateOp:
		got, err = n.Append(key, o.value, options)
	case deleteOp:
		return erasureAnswer(n, n.Delete(key, publicRev(o.target), options))
	default:
		got, err = n.Get(key, options)
	}
	return goAnswer(n, got, err)
}
