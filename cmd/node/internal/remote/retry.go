package remote

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// This file has one way to send a request for each degree to which it is safe to repeat.

// SendOnce sends a request that must not be executed twice. The node that accepts it may use all
// the time that ctx has left.
func (c *Cluster) SendOnce(ctx context.Context, call request.Call) (request.Reply, error) {
	return c.tryNodes(ctx, c.Nodes(), call, false, nil)
}

// checkCanFinish precedes a change that cannot be repeated. A node that is about to exit could
// leave it without a reply, and a node without a quorum would hold it until the timeout. A node
// that passes the check runs long enough to finish or refuse the change. The check takes at most
// half of the time, so that another node can still be tried.
func (c *Cluster) checkCanFinish(ctx context.Context, node string) ([]request.Option, error) {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()
	check := request.BallotClockCall() // the cheapest request that a stopping node refuses
	received, err := c.exchange(ctx, node, check)
	if err != nil {
		return nil, err
	}
	if _, err := c.read(check, received.Term); request.ReasonOf(err) == "closed" {
		return nil, err
	}
	if quorum, err := request.ValueOf[bool](c.Ask(ctx, node, request.QuorumCall())); err == nil && !quorum {
		return nil, request.Failed("no_quorum")
	}
	return nil, nil
}

// Send sends an idempotent request. If a node does not reply, it fails over to the next one. If the
// node is busy, it repeats the request while ctx has time left.
func (c *Cluster) Send(ctx context.Context, call request.Call) (request.Reply, error) {
	return c.sendAmong(ctx, c.Nodes(), call)
}

// sendAmong is Send to one of nodes.
func (c *Cluster) sendAmong(ctx context.Context, nodes []string, call request.Call) (request.Reply, error) {
	for {
		reply, err := c.sendUntilReply(ctx, nodes, call)
		if request.ReasonOf(err) != "busy" || !HasTime(ctx) || !sleep.For(ctx, RetryDelay) {
			return reply, err
		}
	}
}

// sendUntilReply is sendAmong for a caller that handles busy itself.
func (c *Cluster) sendUntilReply(ctx context.Context, nodes []string, call request.Call) (request.Reply, error) {
	for {
		reply, err := c.tryNodes(ctx, nodes, call, true, nil)
		if !errors.Is(err, ErrNoReply) || !HasTime(ctx) {
			return reply, err
		}
	}
}

// Request is Send within c.Timeout.
func (c *Cluster) Request(ctx context.Context, call request.Call) (request.Reply, error) {
	return c.requestAmong(ctx, c.Nodes(), call)
}

// requestAmong is Request to one of nodes.
func (c *Cluster) requestAmong(ctx context.Context, nodes []string, call request.Call) (request.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return c.sendAmong(ctx, nodes, call)
}

// errIndeterminate means that an attempt may have taken effect, or may still.
var errIndeterminate = request.Failed("indeterminate")

// isUnknown reports whether the outcome of an attempt is unknown.
func isUnknown(err error) bool {
	return errors.Is(err, ErrNoReply) || request.ReasonOf(err) == "indeterminate"
}

// changeError returns the error of a change. A reply that this program does not know, as from a
// later version, is indeterminate: it does not show that nothing was changed.
func changeError(err error) error {
	if f, ok := errors.AsType[*request.Failure](err); ok && errors.Is(f.StoreError(), request.ErrUnexpectedReply) {
		err = Unexpected(f.Term())
	}
	if errors.Is(err, request.ErrUnexpectedReply) {
		return &request.Failure{Reason: "indeterminate", Text: "the outcome is unknown: " + err.Error()}
	}
	return err
}

// sendIdempotent sends a change that is safe to repeat, and retries it while its outcome is
// unknown.
func (c *Cluster) sendIdempotent(ctx context.Context, call request.Call) (request.Reply, error) {
	for uncertain := false; ; uncertain = true {
		reply, err := c.tryNodes(ctx, c.Nodes(), call, true, nil)
		switch {
		case isUnknown(err) && HasTime(ctx):
		case isUnknown(err) || uncertain && err != nil && request.ReasonOf(err) != "erased":
			return request.Reply{}, errIndeterminate
		default:
			return reply, changeError(err)
		}
	}
}

// sendFenced sends a change, and retries it while its outcome is unknown. Each attempt has a ballot
// window and fences the earlier attempts, so none of them takes effect after a definite result.
//
// Nodes of releases 0.1 and 0.2 do not support windows. With them the change is retried only if
// harmless is set, which reports whether a reply shows that the earlier attempts can change
// nothing.
func (c *Cluster) sendFenced(ctx context.Context, call request.Call, harmless func(request.Reply) bool) (request.Reply, error) {
	return c.sendFencedThen(ctx, call, call, harmless)
}

// sendFencedThen is sendFenced that sends retry instead of call once the outcome of an attempt is
// unknown.
func (c *Cluster) sendFencedThen(ctx context.Context, call, retry request.Call, harmless func(request.Reply) bool) (none request.Reply, _ error) {
	var window, earlier paxos.Window
	uncertain, unfenced := false, false
	fence := func(ctx context.Context, node string) (_ []request.Option, err error) {
		window, err = c.window(ctx, node, earlier.To)
		switch {
		case err != nil:
			return nil, err
		case window.IsZero() && uncertain && harmless == nil:
			return nil, errIndeterminate
		case window.IsZero():
			unfenced = uncertain
			return nil, nil
		case earlier.IsZero():
			return []request.Option{request.OptWindow(window)}, nil
		}
		return []request.Option{request.OptWindow(window), request.OptEarlier(earlier)}, nil
	}
	for {
		reply, err := c.tryNodes(ctx, c.Nodes(), call, true, fence)
		switch reason := request.ReasonOf(err); {
		case reason == "expired":
			c.samples.Clear()
			if HasTime(ctx) {
				continue
			}
			err = request.Failed("timeout")
		case reason == "undecidable", err == errIndeterminate:
			return none, errIndeterminate
		case isUnknown(err):
			call, uncertain, unfenced = retry, true, unfenced || window.IsZero()
			if !HasTime(ctx) || unfenced && harmless == nil {
				return none, errIndeterminate
			}
			if earlier.IsZero() {
				earlier = window
			}
			earlier.To = max(earlier.To, window.To)
			continue
		}
		if unfenced && (err != nil || !harmless(reply)) || uncertain && err != nil && !isDecision(err) {
			return none, errIndeterminate // an earlier attempt may still take effect
		}
		return reply, changeError(err)
	}
}

// isDecision reports whether err is a state of the key that a round has found, rather than a
// failure of the attempt. A node replies with one only if the earlier attempts that it has fenced
// took no effect.
func isDecision(err error) bool {
	return slices.Contains([]etf.Atom{"locked", "changed", "not_found", "erased"}, request.ReasonOf(err))
}

// maxWriteAttempts is the number of attempts of RetryUnchanged.
const maxWriteAttempts = 5

// RetryUnchanged repeats a write that fails with busy or timeout. It repeats only a write that has
// changed nothing, because only the attempts within one write are fenced.
func RetryUnchanged(ctx context.Context, write func() (request.Entry, error)) (request.Entry, error) {
	for attempt := 1; ; attempt++ {
		e, err := write()
		if reason := request.ReasonOf(err); attempt == maxWriteAttempts || reason != "busy" && reason != "timeout" {
			return e, err
		}
		if !sleep.For(ctx, time.Duration(attempt)*RetryDelay) {
			return request.Entry{}, ctx.Err()
		}
	}
}
