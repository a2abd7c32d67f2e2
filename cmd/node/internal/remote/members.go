package remote

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// Report returns the status report of the first node that replies within c.Timeout.
func (c *Cluster) Report(ctx context.Context) (status.Report, error) {
	return request.ReportOf(c.Request(ctx, request.ReportCall()))
}

// Resize changes the number of members, and returns when that has finished or failed. The node
// works on it until shortly before the deadline of ctx. After ErrNoReply the size may still change.
func (c *Cluster) Resize(ctx context.Context, size int) error {
	err := c.sendResize(ctx, request.ResizeCall(size).With(request.OptNoWait, request.OptWhy))
	if request.ReasonOf(err) == "bad_request" {
		return c.resizeWithoutOptions(ctx, size)
	}
	return changeError(err)
}

// sendResize moves on to the next node only if one replies that it has no quorum. A node that does
// not reply may resume, and could then undo a later resize.
func (c *Cluster) sendResize(ctx context.Context, call request.Call) error {
	for untried := len(c.Nodes()) - 1; ; untried-- {
		_, err := c.SendOnce(ctx, call)
		if request.ReasonOf(err) != "no_quorum" || untried == 0 || !HasTime(ctx) || c.lastNode() == "" {
			return err
		}
		c.slow.Store(c.lastNode()) // the node is partitioned, or its disk has stalled
	}
}

// ReportOf returns the status report of one node. It needs a context with a deadline.
func (c *Cluster) ReportOf(ctx context.Context, node string) (status.Report, error) {
	if err := c.Reach(ctx, node, 1); err != nil {
		return status.Report{}, err
	}
	return request.ReportOf(c.Ask(ctx, node, request.ReportCall()))
}

// Scrub makes a connected node begin a scrub of its data directory.
func (c *Cluster) Scrub(ctx context.Context, node string) error {
	_, err := c.Ask(ctx, node, request.ScrubCall())
	return err
}
