// Package remote makes the requests of package request succeed against a cluster whose nodes may
// fail, or run an older release. It selects a node, retries where that is safe, continues listings
// and watches, and holds locks.
//
// An error reply is a *request.Failure. The package also returns those when it finds the same
// condition itself, so request.ReasonOf classifies its errors.
package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/cmd/node/probe"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Cluster sends requests to the nodes of a cluster. Its methods may be called concurrently, except
// for those that select another bucket: Buckets and UseBucket.
type Cluster struct {
	*client.Client
	// Ports has the ports of the nodes that EPMD need not know.
	Ports map[string]int
	// Bucket is the bucket of the requests.
	Bucket string
	// Timeout limits each step of the methods that say so. The others need a context with a
	// deadline.
	Timeout time.Duration
	// ReplyGrace is how long after its deadline a change still waits for the node's reply.
	ReplyGrace time.Duration
	// FailFast makes a request fail after one pass over the nodes if none has a quorum.
	FailFast bool
	// BeforeConnect may set the address of a node. It is optional.
	BeforeConnect func(node string)
	// Options returns the options of another client, which Survey starts.
	Options func() (client.Options, error)

	// mu guards nodes and addresses. Only the methods in nodes.go use the three.
	mu    sync.Mutex
	nodes []string
	// addresses has those that Neighbors has learned.
	addresses map[string]string

	last atomic.Value // The name of the node that replied last.
	// slow is the name of the node that most recently failed to respond. It is tried last.
	slow atomic.Value
	// samples has a ballotSample for each node name.
	samples sync.Map
}

const (
	// RetryDelay is the delay before a request is retried, for example while there is no quorum.
	RetryDelay = 100 * time.Millisecond
	// RestartGrace is how long a node or EPMD may be unreachable before that is reported. If the
	// node that served EPMD stops, another node takes over within this time.
	RestartGrace = 300 * time.Millisecond
	// minAttemptTime is the shortest timeout of an attempt when several nodes share the time.
	minAttemptTime = 500 * time.Millisecond
)

// HasTime reports whether ctx has enough time left for another attempt.
func HasTime(ctx context.Context) bool {
	deadline, bounded := ctx.Deadline()
	return ctx.Err() == nil && (!bounded || time.Until(deadline) > 3*RetryDelay)
}

// ErrNoReply means that a request was sent and no reply arrived, so its outcome is unknown.
var ErrNoReply = errors.New("no reply")

// After these errors tryNodes moves on to the next node, because the attempt changed nothing.
var (
	errUnsent = errors.New("the request was not sent")
	errSlow   = errors.New("the node timed out within its share of the time")
)

// UnreachableError reports that no node responds.
type UnreachableError struct{ nodes []doctor.Node }

// Error returns the doctor's finding and advice for each node.
func (e *UnreachableError) Error() string {
	var lines strings.Builder
	for _, f := range doctor.Diagnose(doctor.Facts{Nodes: e.nodes}) {
		if f.Level != doctor.Critical { // the critical finding only repeats that no node responds
			fmt.Fprintf(&lines, "\n  %s. %s.", f.Text, f.Advice)
		}
	}
	return "no node responds:" + lines.String()
}

// Unexpected returns the error for a reply that this version does not know.
func Unexpected(reply etf.Term) error {
	return fmt.Errorf("%w %s: use the same version of this program as the node", request.ErrUnexpectedReply, status.OneLine(term.Format(reply)))
}

// attemptOptions returns the options that only the attempt on one node has. ctx expires with that
// attempt. An error means that nothing is sent.
type attemptOptions func(ctx context.Context, node string) ([]request.Option, error)

// tryNodes sends a request to each node in turn until one with a quorum replies. It moves on only
// from a node that has changed nothing; if a node does not reply, it returns ErrNoReply. With
// failover, each node gets half of the remaining time, so that the caller can still try another
// one. options may be nil.
func (c *Cluster) tryNodes(ctx context.Context, nodes []string, call request.Call, failover bool, options attemptOptions) (none request.Reply, _ error) {
	noQuorum := make(map[string]bool) // nodes that had no quorum
	lastReply := time.Now()
	for {
		var unreachable []doctor.Node
		var closed error
		stopping := 0
		for i, node := range c.withSlowLast(nodes) {
			err := c.Reach(ctx, node, len(nodes)-i)
			if err == nil && call.TakesBucket() {
				err = c.findServer(ctx, node, call, len(nodes)-i)
			}
			if errors.Is(err, dist.ErrNameTaken) || errors.Is(err, context.Canceled) {
				return none, err
			} else if err != nil {
				c.slow.Store(node)
				unreachable = append(unreachable, probe.Unreachable(node, err))
				continue
			}
			if noQuorum[node] && !c.hasQuorum(ctx, node) {
				continue // another request would inflate the node's count of failed requests
			}
			reply, err := c.tryNode(ctx, node, call, failover && len(nodes) > 1, options)
			switch {
			case errors.Is(err, errUnsent):
				unreachable = append(unreachable, probe.Unreachable(node, err))
			case errors.Is(err, errSlow):
			case isBare(err, "closed"): // the node is stopping
				closed = err
				stopping++
			case isBare(err, "no_quorum"):
				noQuorum[node], lastReply = true, time.Now()
			default:
				return reply, err
			}
		}
		// Do not retry just before the deadline: a request that expires in flight has an unknown
		// outcome.
		wait := HasTime(ctx) && !c.FailFast
		switch allDown := len(unreachable)+stopping == len(nodes); {
		case allDown && wait && mayBeRestarting(unreachable, lastReply):
		case allDown && closed != nil:
			return none, closed
		case allDown:
			return none, &UnreachableError{unreachable}
		case !wait:
			return none, request.Failed("no_quorum")
		}
		if !sleep.For(ctx, RetryDelay) {
			return none, request.Failed("no_quorum")
		}
	}
}

// isBare reports whether err is the reply {error, reason}. With a text it is the result of a
// resize, which handles it.
func isBare(err error, reason etf.Atom) bool {
	f, ok := errors.AsType[*request.Failure](err)
	return ok && f.Reason == reason && f.Text == ""
}

// mayBeRestarting reports whether since is less than RestartGrace ago, and all nodes failed in a
// way that a restart explains.
func mayBeRestarting(nodes []doctor.Node, since time.Time) bool {
	passing := []doctor.Reach{doctor.Unregistered, doctor.Unmapped, doctor.Refused, doctor.HungUp, doctor.NoStore}
	return time.Since(since) < RestartGrace &&
		!slices.ContainsFunc(nodes, func(n doctor.Node) bool { return !slices.Contains(passing, n.Reach) })
}

// lastNode returns the node that replied last, or "".
func (c *Cluster) lastNode() string {
	node, _ := c.last.Load().(string)
	return node
}

// tryNode sends a request to one connected node and returns its reply.
func (c *Cluster) tryNode(ctx context.Context, node string, call request.Call, failover bool, options attemptOptions) (none request.Reply, _ error) {
	deadline, _ := ctx.Deadline()
	shared := failover && time.Until(deadline) > 2*minAttemptTime
	if shared {
		deadline = time.Now().Add(time.Until(deadline) / 2)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	left := time.Until(deadline) // the node times out earlier, so that its reply still arrives
	left = max(left-max(left/10, RetryDelay), time.Millisecond)
	first := []request.Option{request.OptTimeout(left.Milliseconds() + 1)}
	if call.TakesBucket() {
		first = append(first, request.OptBucket(c.Bucket))
	}
	if options != nil {
		more, err := options(ctx, node)
		if request.ReasonOf(err) != "" {
			return none, err
		} else if err != nil {
			c.slow.Store(node)
			return none, fmt.Errorf("%w: %w", errUnsent, err)
		}
		first = append(first, more...)
	}
	if call.Changes && c.ReplyGrace > 0 {
		ctx, cancel = withLaterDeadline(ctx, deadline.Add(c.ReplyGrace))
		defer cancel()
	}
	received, err := c.exchange(ctx, node, call, first...)
	switch {
	case errors.Is(err, dist.ErrTooLarge):
		return none, request.Failed("too_large")
	case errors.Is(err, context.DeadlineExceeded):
		c.slow.Store(node)
		return none, fmt.Errorf("%w from %s within the timeout", ErrNoReply, node)
	case err != nil:
		return none, fmt.Errorf("%w from %s: %w", ErrNoReply, node, err)
	}
	reply, err := c.read(call, received.Term)
	if shared && isBare(err, "timeout") {
		c.slow.Store(node)
		return none, errSlow
	}
	c.last.Store(node)
	return reply, err
}

// withLaterDeadline returns a context that is canceled with parent, but outlasts its deadline.
func withLaterDeadline(parent context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithDeadline(context.WithoutCancel(parent), deadline)
	context.AfterFunc(parent, func() {
		if errors.Is(parent.Err(), context.Canceled) {
			cancel()
		}
	})
	return ctx, cancel
}

// server returns the server of a request. That of the default bucket runs on every node, so it is
// preferred: a missing server sends no reply.
func (c *Cluster) server(call request.Call) string {
	if call.TakesBucket() {
		return call.Server(bucket.DefaultBucket)
	}
	return call.Server(c.Bucket)
}

// exchange sends a request to a connected node. An error means that no reply has arrived.
func (c *Cluster) exchange(ctx context.Context, node string, call request.Call, first ...request.Option) (ergoext.Reply, error) {
	return c.Call(ctx, node, c.server(call), call.Term(first...))
}

// read opens a reply. It drops the text of a failed change, unless only the text identifies the
// cause.
func (c *Cluster) read(call request.Call, message etf.Term) (request.Reply, error) {
	reply, err := call.Read(c.server(call), message)
	f, failed := errors.AsType[*request.Failure](err)
	if err != nil && !failed {
		return reply, Unexpected(message)
	}
	needText := []etf.Atom{"refused", "bad_request", "invalid_value", "too_large", "damaged"}
	if failed && call.TakesBucket() && call.Has(request.OptWhy) && !slices.Contains(needText, f.Reason) {
		f.Text = ""
	}
	return reply, err
}

// Ask sends a request to a connected node once, without a timeout or bucket of its own.
func (c *Cluster) Ask(ctx context.Context, node string, call request.Call) (request.Reply, error) {
	received, err := c.exchange(ctx, node, call)
	if err != nil {
		return request.Reply{}, err
	}
	return c.read(call, received.Term)
}

// hasQuorum reports whether node replies that it has a quorum.
func (c *Cluster) hasQuorum(ctx context.Context, node string) bool {
	quorum, _ := request.ValueOf[bool](c.Ask(ctx, node, request.QuorumCall()))
	return quorum
}

// Reach connects to node unless it is already connected. candidates is the number of nodes still to
// try, including this one; each gets an equal share of the remaining time.
func (c *Cluster) Reach(ctx context.Context, node string, candidates int) error {
	ctx, cancel := withShare(ctx, candidates)
	defer cancel()
	if c.BeforeConnect != nil {
		c.BeforeConnect(node)
	}
	return c.Connect(ctx, node)
}

// findServer is like Reach, and checks that a connected node runs the server of a request. A node
// that is loading its data does not, and would leave the outcome of a change unknown.
func (c *Cluster) findServer(ctx context.Context, node string, call request.Call, candidates int) error {
	ctx, cancel := withShare(ctx, candidates)
	defer cancel()
	return c.Find(ctx, node, c.server(call))
}

// withShare returns a context with an equal share of the remaining time.
func withShare(ctx context.Context, candidates int) (context.Context, context.CancelFunc) {
	deadline, _ := ctx.Deadline()
	return context.WithTimeout(ctx, time.Until(deadline)/time.Duration(candidates))
}

// Address returns the address of a node that ports lists, or "".
func Address(ports map[string]int, node string) string {
	if port, ok := ports[node]; ok {
		return net.JoinHostPort(doctor.Host(node), strconv.Itoa(port))
	}
	return ""
}
