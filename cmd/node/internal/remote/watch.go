package remote

import (
	"context"
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// missed is the event with which a watch ends when its node fails.
var missed = request.Notification{Name: "missed", Event: etf.Atom("missed")}

// Watch subscribes to a key, or to the whole bucket if keys is empty, and passes each event to
// handle. It returns when handle fails, a value is lost or ctx is canceled. It also returns after
// passing missed, if the node stops or disconnects, or lacks a quorum that another node has.
// c.Timeout applies to the subscription.
func (c *Cluster) Watch(ctx context.Context, keys etf.List, handle func(request.Notification) error) error {
	return c.watch(ctx, func(pid etf.Pid) request.Call { return request.WatchCall(pid, keys...) }, handle)
}

// WatchPrefix is Watch for the keys with a prefix. A node of release 0.3 or earlier passes the
// events of all keys.
func (c *Cluster) WatchPrefix(ctx context.Context, prefix any, handle func(request.Notification) error) error {
	err := c.watch(ctx, func(pid etf.Pid) request.Call { return request.WatchPrefixCall(pid, prefix) }, handle)
	if request.LacksPrefixWatch(err) {
		return c.Watch(ctx, nil, handle)
	}
	return err
}

func (c *Cluster) watch(ctx context.Context, call func(listener etf.Pid) request.Call, handle func(request.Notification) error) error {
	listening, stop := context.WithCancel(ctx)
	defer stop()
	pid, messages, err := c.Listen(listening)
	if err != nil {
		return err
	}
	connections := c.Wire.Subscribe()
	defer connections.Close()
	_, err = c.Request(ctx, call(pid))
	if errors.Is(err, ErrNoReply) && c.lacksBucket(ctx) {
		return request.Failed("unknown_bucket")
	}
	node, check := c.lastNode(), time.NewTicker(quorumCheckInterval)
	defer check.Stop()
	isCurrent, hadQuorum := false, time.Now()
	for err == nil {
		select {
		case m := <-messages:
			event, ours := readNotification(m)
			if event.Name == "closed" {
				return handle(missed)
			}
			if event.Name == "damaged" {
				return &request.Failure{Reason: event.Name, Text: event.Err.Error()}
			}
			if event.Name == "current" || event.Name == "behind" {
				isCurrent, hadQuorum = event.Name == "current", time.Now()
			}
			if ours {
				err = handle(event)
			}
		case <-check.C:
			switch {
			case isCurrent || len(c.Nodes()) == 1:
			case c.findsQuorum(ctx, node):
				hadQuorum = time.Now()
			case time.Since(hadQuorum) >= c.Wire.Silence() && c.preferNodeWithQuorum(ctx):
				return handle(missed)
			}
		case e := <-connections.C:
			if !e.Up && e.Peer.Name == c.Wire.Called(node) {
				return handle(missed)
			}
		case <-ctx.Done():
			return nil
		}
	}
	return err
}

// quorumCheckInterval is how often a watch that is not current checks its node, and the time that
// each node has for a check.
const quorumCheckInterval = time.Second

// findsQuorum reports whether a node can be reached quickly, and has a quorum.
func (c *Cluster) findsQuorum(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, quorumCheckInterval)
	defer cancel()
	return c.Reach(ctx, node, 1) == nil && c.hasQuorum(ctx, node)
}

// preferNodeWithQuorum makes the next request start with a node that has a quorum, and reports
// whether there is one.
func (c *Cluster) preferNodeWithQuorum(ctx context.Context) bool {
	nodes := c.Nodes()
	previous := nodes[len(nodes)-1]
	for _, node := range nodes {
		if c.findsQuorum(ctx, node) {
			c.slow.Store(previous) // the order starts after it
			return true
		}
		previous = node
	}
	return false
}

// lacksBucket reports whether a node replies that it does not run the bucket. A watch cannot find
// that out, because it addresses the bucket's own learner, and a missing server sends no reply.
func (c *Cluster) lacksBucket(ctx context.Context) bool {
	if c.Bucket == bucket.DefaultBucket {
		return false
	}
	_, err := c.Request(ctx, request.GetCall(etf.Atom("any")).With(request.OptStale))
	return request.ReasonOf(err) == "unknown_bucket"
}

// readNotification reads a message of a listener. It decodes the message first, as a client does
// with a reply.
func readNotification(message etf.Term) (request.Notification, bool) {
	if raw, encoded := message.(term.Raw); encoded {
		message, _ = ergoext.DecodeReply(raw)
	}
	return request.ReadNotification(message)
}
