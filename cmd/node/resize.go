package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/status"
)

func resizeCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "size")
	a.timeout = time.Minute
	return clusterCommand(a, "resize N", "change the number of members to N", `
Changes the number of voting members, one member at a time. If too few nodes are connected for all steps, it
changes nothing and reports what is missing. It prints its progress, and returns when the resize is complete. An error
does not undo completed steps: repeat the command to continue. After exit status 5 the size may still change by one step.`,
		func(ctx context.Context, args []string) error {
			size, err := strconv.Atoi(args[0])
			if err != nil || size < 1 || size > 1<<10 {
				return fmt.Errorf("%w: invalid size %s: expected a number from 1 to %d", config.ErrUsage, shorten(args[0]), 1<<10)
			}
			if err = a.resize(ctx, size); err != nil {
				return err
			}
			return a.print.printOne(etf.Atom("ok"), size)
		})
}

// progressInterval is how often a resize checks its progress, which it prints if it has changed.
const progressInterval = 2 * time.Second

// resize requests a new cluster size, and prints the progress while it waits.
func (a *remoteCommand) resize(ctx context.Context, size int) error {
	done := make(chan error, 1)
	go func() { done <- a.requestResize(ctx, size) }()
	for printed := ""; ; {
		select {
		case err := <-done:
			return err
		case <-time.After(progressInterval):
		}
		if now := a.resizeProgress(ctx); now != printed && ctx.Err() == nil {
			fmt.Fprintf(a.session.errs, "node: %s\n", now)
			printed = now
		}
	}
}

// requestResize sends the resize request, and returns when the resize has finished or failed. The node works on it
// until shortly before the deadline of ctx.
func (a *remoteCommand) requestResize(ctx context.Context, size int) error {
	err := a.sendResize(ctx, func(opts etf.List) etf.Term {
		return etf.Tuple{etf.Atom("resize_cluster"), size, etf.List{opts[0], returnOnNoQuorum, etf.Atom("why")}}
	})
	if reasonOf(err) == "bad_request" {
		return a.resizeWithoutOptions(ctx, size)
	}
	return err
}

// sendResize sends a resize request, and moves on to the next node only if one replies that it has no quorum.
func (a *remoteCommand) sendResize(ctx context.Context, request func(opts etf.List) etf.Term) error {
	for untried := len(a.nodes) - 1; ; untried-- {
		_, err := parseReply(a.sendOnce(ctx, driver.ClusterName, request))
		switch {
		case errors.Is(err, errNoReply):
			// Do not fail over: if this node resumes, it could undo a later resize.
			return outcome{status: statusIndeterminate, reason: "indeterminate",
				text: fmt.Sprintf("the size may have changed, or may still change: %v; check it with \"./node status\"", err)}
		case reasonOf(err) == "no_quorum" && untried > 0 && hasTime(ctx) && a.last.Load() != nil:
			a.slow.Store(a.last.Load()) // the node is partitioned, or its disk has stalled
		default:
			return err
		}
	}
}

// resizeProgress describes the current size and what the resize is waiting for. It works even if ctx has expired.
func (a *remoteCommand) resizeProgress(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	r, err := a.report(ctx)
	if err != nil {
		return err.Error()
	}
	progress := fmt.Sprintf("the size is %d so far", r.Size)
	if !r.Quorum {
		return fmt.Sprintf("%s, and there is no quorum without %s", progress, strings.Join(r.Missing, ", "))
	}
	for i, s := range r.Seats {
		if a.connect(ctx, s.Node, len(r.Seats)-i) != nil {
			progress += fmt.Sprintf("; %s does not respond", s.Node)
			continue
		}
		reply, err := a.Call(ctx, s.Node, driver.ClusterName, etf.Atom("report"))
		if member, parseErr := status.Parse(reply.Term); err == nil && parseErr == nil && !member.Voting {
			progress += fmt.Sprintf("; %s has merged %d of %d slots", s.Node, member.Merged, member.ToMerge)
		}
	}
	return progress
}
