package remote

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/clocks"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the fallbacks for nodes of older releases, except those of locks and of the list of
// buckets.

// withDeadline calls send with options. If a node up to release 0.3 rejects their TTL, it calls
// send again with the time that the TTL means on the clocks that this node reports.
func (c *Cluster) withDeadline(ctx context.Context, options []request.Option, send func([]request.Option) (request.Entry, error)) (request.Entry, error) {
	e, err := send(options)
	if !slices.ContainsFunc(options, request.Option.IsTTL) || !request.LacksTTL(err) {
		return e, err
	}
	received, err := c.exchange(ctx, c.lastNode(), request.ReportCall())
	if err != nil {
		return e, request.Failed("timeout")
	}
	report, err := request.ReportOf(c.read(request.ReportCall(), received.Term))
	if err != nil {
		return e, err
	}
	converted := slices.Clone(options)
	for i, o := range options {
		if o.IsTTL() {
			converted[i] = request.OptUntil(clocks.ReportedQuorumTime(report).UnixMilli() + o.Args[0].(int64))
		}
	}
	return send(converted)
}

// Fallback remembers that a node rejected the options that were added after release 0.2.
type Fallback struct{ old atomic.Bool }

// Try calls send with extended set, and again without it if the node does not support the options.
func (f *Fallback) Try(send func(extended bool) (request.Entry, error)) (request.Entry, error) {
	if !f.old.Load() {
		if e, err := send(true); !request.Unsupported(err) {
			return e, err
		}
		f.old.Store(true)
	}
	return send(false)
}

// explainUnsupported names the node if err is the reply of a node up to release 0.2 to a change.
func (c *Cluster) explainUnsupported(err error) error {
	if !request.Unsupported(err) {
		return err
	}
	return &request.Failure{Reason: "refused",
		Text: fmt.Sprintf("refused: the version of %s cannot change or delete keys; upgrade all nodes first", c.lastNode())}
}

// emptyUnconditionally empties the bucket through a node of release 0.2, which knows no
// generations. It sends the request once. Such a node does not report that it has sent a change.
func (c *Cluster) emptyUnconditionally(ctx context.Context) error {
	sent := false
	_, err := c.tryNodes(ctx, c.Nodes(), request.EmptyCall(), false, func(context.Context, string) ([]request.Option, error) {
		sent = true
		return nil, nil
	})
	if reason := request.ReasonOf(err); sent && (errors.Is(err, ErrNoReply) || reason == "timeout" || reason == "no_quorum") {
		return errIndeterminate
	}
	return err
}

// maxLargeEntries is how many entries of the maximum size fit into a message. A node of release 0.2
// may put more into a page, and then cannot send it.
const maxLargeEntries = 3

// errSnapshotComplete stops the watch of listByWatch.
var errSnapshotComplete = errors.New("all keys were received")

// listWithoutPaging continues List when all remaining nodes run release 0.1. A watch cannot resume
// at a cursor, so the listing fails if it has begun.
func (c *Cluster) listWithoutPaging(ctx context.Context, begun bool, yield func([]request.Entry) error) error {
	if begun {
		return errors.New("the list of keys is incomplete: the remaining nodes run release 0.1, which cannot continue it; repeat the command")
	}
	return c.listByWatch(ctx, yield)
}

// listByWatch watches the whole bucket, and passes all keys to yield at once when the watch is
// current. It returns no_quorum if no event arrives within the timeout.
func (c *Cluster) listByWatch(ctx context.Context, yield func([]request.Entry) error) error {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	idle := time.AfterFunc(c.Timeout, stop)
	live := make(map[string]request.Entry)
	apply := func(event request.Notification) error {
		idle.Reset(c.Timeout)
		switch {
		case event.Name == "current":
			return errSnapshotComplete
		case event.Key != nil:
			key, err := term.Key(event.Key)
			if err != nil {
				return err
			}
			delete(live, string(key))
			if event.Name == "chosen" {
				live[string(key)] = event.Entry
			}
		case event.Name == "missed":
			clear(live)
		}
		return nil
	}
	for watching.Err() == nil {
		if err := c.Watch(watching, nil, apply); errors.Is(err, errSnapshotComplete) {
			return yield(slices.Collect(maps.Values(live)))
		} else if err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return request.Failed("no_quorum")
}

// resizeWithoutOptions resizes through a node of release 0.1. Such a node accepts no timeout, and
// works on a resize for only a few seconds, so the request is repeated until ctx expires.
func (c *Cluster) resizeWithoutOptions(ctx context.Context, size int) error {
	for {
		err := c.sendResize(ctx, request.PlainResizeCall(size))
		_, unreachable := errors.AsType[*UnreachableError](err)
		if request.ReasonOf(err) != "timeout" && !unreachable || ctx.Err() != nil {
			return err
		}
	}
}
