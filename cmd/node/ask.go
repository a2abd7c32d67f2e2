package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/probe"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/doctor"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/internal/typed"
)

// remoteCommand is a command that asks a cluster, as a client that is not a member.
type remoteCommand struct {
	session *session
	at      []string
	timeout time.Duration
	bucket  string
	print   printer
	// failFast says that nodes without a quorum are asked once.
	failFast bool

	*client.Client
	nodes []string
	last  atomic.Value // The name of the node that was asked last.
	// slow is the name of the last node that did not reply in time. It is asked after the others.
	slow    atomic.Value
	samples ballotSamples
}

// newRemoteCommand is a command that prints rows with these columns.
func (s *session) newRemoteCommand(form string, columns ...string) *remoteCommand {
	return &remoteCommand{session: s, print: printer{session: s, format: form, columns: columns}}
}

// addFlags adds those that all such commands have.
func (a *remoteCommand) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	f.Func("at", "`NODE,...` to ask: the first that answers does (those that EPMD has on HOST)",
		func(s string) error { a.at = append(a.at, typed.List(s)...); return nil })
	config.Duration(f, &a.timeout, "timeout", cmp.Or(a.timeout, 5*time.Second), "how long to wait for an answer, and for a quorum: a `TIME` such as 500ms")
	a.print.addFlags(c)
}

// addBucketFlag adds the flag of commands about keys.
func (a *remoteCommand) addBucketFlag(c *cobra.Command) {
	a.bucket = store.DefaultBucket
	c.Flags().Func("bucket", "the `BUCKET` that the keys are in ("+a.bucket+")", func(s string) error { a.bucket = typed.Value(s); return nil })
}

// run runs a command with a client.
func (a *remoteCommand) run(do func(ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		ctx, cancel := context.WithTimeout(c.Context(), a.timeout)
		defer cancel()
		return a.withClient(ctx, func() error { return do(ctx, args) })
	}
}

// withClient does something with a client, and begins again with another one if the name of
// that was taken.
func (a *remoteCommand) withClient(ctx context.Context, do func() error) error {
	for {
		if err := a.startClient(ctx); err != nil {
			return err
		}
		err := do()
		taken := errors.Is(err, dist.ErrNameTaken) && !a.session.embedded
		if taken || !a.session.shell {
			a.session.disconnect()
		}
		if !taken {
			return err
		}
	}
}

// startClient finds out which nodes it may ask, and starts the client.
func (a *remoteCommand) startClient(ctx context.Context) (err error) {
	if a.nodes, err = parseNodes(a.session.cfg, a.at); err != nil {
		return err
	}
	if !a.session.shell {
		if err = loadCookie(a.session.cfg); err != nil {
			return err
		}
	}
	if len(a.nodes) == 0 {
		if a.nodes, err = a.session.targets(ctx); err != nil {
			return err
		}
	}
	if a.Client, err = a.session.connect(ctx, a.timeout); err != nil {
		return err
	}
	for name, port := range a.session.cfg.Ports {
		if !a.Reaches(name) {
			a.Wire.SetAddress(name, net.JoinHostPort(doctor.Host(name), strconv.Itoa(port)))
		}
	}
	return nil
}

// errNoNode is returned if no node is named, and none is found.
var errNoNode = errors.New("no node to ask")

// registeredNodes are the nodes of this program that are registered with the port mapper of a host. how
// says how to name others.
func registeredNodes(ctx context.Context, host, how string) (nodes []string, err error) {
	var others []string
	for began := time.Now(); ; time.Sleep(retryDelay / 5) {
		var entries []epmd.Entry
		entries, err = epmd.Names(ctx, net.JoinHostPort(host, strconv.Itoa(int(epmd.Port()))))
		others = nil
		for _, e := range entries {
			if name := e.Name + "@" + host; numberedNode.MatchString(name) {
				nodes = append(nodes, name)
			} else {
				others = append(others, name)
			}
		}
		if len(nodes) > 0 || !hasTime(ctx) || time.Since(began) > restartGrace {
			break
		}
	}
	slices.Sort(nodes)
	slices.Sort(others)
	if len(others) > 5 {
		others = append(others[:5], "others")
	}
	switch {
	case len(nodes) > 0:
		return nodes, nil
	case err != nil:
		return nil, fmt.Errorf("%w: EPMD on %s does not answer. Either no node runs there, or its nodes do not use EPMD, or it hangs: start a node, or name one, %s (%w)",
			errNoNode, host, how, err)
	case len(others) > 0:
		return nil, fmt.Errorf("%w: EPMD on %s knows only %s: name the node to ask, %s", errNoNode, host, strings.Join(others, ", "), how)
	}
	return nil, fmt.Errorf("%w: EPMD on %s knows none: start one, or name one, %s", errNoNode, host, how)
}

// retryDelay is the pause before nodes without a quorum are asked again.
const retryDelay = 100 * time.Millisecond

// errNoReply: the node was asked, but nobody knows whether it did what was asked.
var errNoReply = errors.New("no reply")

// A requestBuilder builds the request for a node from the options timeout and bucket. ctx ends when the
// time for that node is over. An error means that nothing was sent.
type requestBuilder func(ctx context.Context, node string, opts etf.List) (etf.Term, error)

// sameRequest is the requestFor of a request that is the same for all nodes.
func sameRequest(request func(opts etf.List) etf.Term) requestBuilder {
	return func(_ context.Context, _ string, opts etf.List) (etf.Term, error) { return request(opts), nil }
}

// sendOnce sends a request that must not be carried out twice. The node that takes it has all the
// time of ctx. See ask for a request that is safe to repeat.
func (a *remoteCommand) sendOnce(ctx context.Context, server string, request func(opts etf.List) etf.Term) (etf.Term, error) {
	return a.tryNodes(ctx, server, false, sameRequest(request))
}

// tryNodes asks the nodes in turn until one with a quorum replies. It moves on only from a node
// that has changed nothing; if a node does not reply, it returns errNoReply. With failover, each
// node gets half of the remaining time, so that the caller can still try another one.
func (a *remoteCommand) tryNodes(ctx context.Context, server string, failover bool, request requestBuilder) (etf.Term, error) {
	noQuorum := make(map[string]bool) // nodes that had no quorum
	lastReply := time.Now()
	for {
		var unreachable []doctor.Node
		var closed etf.Term
		for i, node := range a.orderedNodes() {
			err := a.connect(ctx, node, len(a.nodes)-i)
			if errors.Is(err, dist.ErrNameTaken) {
				return nil, err
			} else if err != nil {
				a.slow.Store(node)
				unreachable = append(unreachable, probe.Unreachable(node, err))
				continue
			}
			if noQuorum[node] && !a.hasQuorum(ctx, node) {
				continue // each request would count as one that failed
			}
			reply, err := a.tryNode(ctx, node, server, failover, request)
			switch {
			case errors.Is(err, errUnsent):
				unreachable = append(unreachable, probe.Unreachable(node, err))
			case errors.Is(err, errSlow):
			case err != nil:
				return nil, err
			case isError(reply, "closed"): // it is about to end
				closed = reply
			case isError(reply, "no_quorum"):
				noQuorum[node], lastReply = true, time.Now()
			default:
				return reply, nil
			}
		}
		// A request that is cut off by the end of the time would be one without a reply.
		wait := hasTime(ctx) && !a.failFast
		switch allDown := len(unreachable) == len(a.nodes) || closed != nil; {
		case allDown && wait && mayBeRestarting(unreachable, lastReply):
		case closed != nil:
			return closed, nil
		case allDown:
			return nil, unreachableError(unreachable)
		case !wait:
			return errorTerm("no_quorum"), nil
		}
		select {
		case <-time.After(retryDelay):
		case <-ctx.Done():
			return errorTerm("no_quorum"), nil
		}
	}
}

// orderedNodes returns the nodes in the order in which they are asked.
func (a *remoteCommand) orderedNodes() []string {
	slow, _ := a.slow.Load().(string)
	next := slices.Index(a.nodes, slow) + 1
	return slices.Concat(a.nodes[next:], a.nodes[:next])
}

// The attempts after which askInTurn moves on to the next node, because nothing was changed.
var (
	errUnsent = errors.New("the request was not sent")
	errSlow   = errors.New("the node timed out within its share of the time")
)

// minAttemptTime is the least time that a node gets when the time is shared.
const minAttemptTime = 500 * time.Millisecond

// tryNode makes one attempt on a connected node.
func (a *remoteCommand) tryNode(ctx context.Context, node, server string, failover bool, request requestBuilder) (etf.Term, error) {
	deadline, _ := ctx.Deadline()
	shared := failover && len(a.nodes) > 1 && time.Until(deadline) > 2*minAttemptTime
	if shared {
		deadline = time.Now().Add(time.Until(deadline) / 2)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	left := time.Until(deadline) // the node times out earlier, so that its reply still arrives
	left = max(left-max(left/10, retryDelay), time.Millisecond)
	message, err := request(ctx, node, etf.List{
		etf.Tuple{etf.Atom("timeout"), left.Milliseconds() + 1}, etf.Tuple{etf.Atom("bucket"), a.bucket}})
	if errors.As(err, new(outcome)) {
		return nil, err
	} else if err != nil {
		a.slow.Store(node)
		return nil, fmt.Errorf("%w: %w", errUnsent, err)
	}
	reply, err := a.Call(ctx, node, server, message)
	switch {
	case errors.Is(err, dist.ErrTooLarge):
		return nil, outcomes["too_large"]
	case errors.Is(err, context.DeadlineExceeded):
		a.slow.Store(node)
		return nil, fmt.Errorf("%w from %s in time", errNoReply, node)
	case err != nil:
		return nil, fmt.Errorf("%w from %s: %w", errNoReply, node, err)
	case shared && isError(reply.Term, "timeout"):
		a.slow.Store(node)
		return nil, errSlow
	}
	a.last.Store(node)
	return reply.Term, nil
}

// hasQuorum says whether a node has one.
func (a *remoteCommand) hasQuorum(ctx context.Context, node string) bool {
	reply, err := a.Call(ctx, node, store.ClusterName, etf.Atom("quorum"))
	return err == nil && reply.Term == true
}

// connect connects to a node, unless it is connected already. It leaves time for the others:
// the node is one of so many that are to be tried.
func (a *remoteCommand) connect(ctx context.Context, node string, candidates int) error {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/time.Duration(candidates))
	defer cancel()
	return a.Connect(ctx, node)
}

// unreachableError says for each node why it cannot be asked, and what to do.
func unreachableError(nodes []doctor.Node) error {
	var lines strings.Builder
	for _, f := range doctor.Diagnose(doctor.Facts{Nodes: nodes}) {
		if f.Level != doctor.Critical { // the critical finding only says that no node answers
			fmt.Fprintf(&lines, "\n  %s. %s.", f.Text, f.Advice)
		}
	}
	return outcome{status: statusFailed, text: "no node answers:" + lines.String(), reason: "timeout"}
}

func errorTerm(reason etf.Atom) etf.Term { return etf.Tuple{etf.Atom("error"), reason} }

// isError says whether a reply is {error, Reason}.
func isError(reply etf.Term, reason etf.Atom) bool {
	t, _ := reply.(etf.Tuple)
	return len(t) == 2 && t[0] == etf.Atom("error") && t[1] == reason
}
