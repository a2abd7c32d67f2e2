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
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/request"
)

func resizeCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "size")
	a.Timeout = time.Minute
	return clusterCommand(a, "resize N", "change the number of members to N", `
Changes the number of voting members, one member at a time. A cluster of one grows in one step, and needs a
connected spare for each new seat. If too few nodes are connected for all steps, it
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
	go func() { done <- a.Resize(ctx, size) }()
	for printed := ""; ; {
		select {
		case err := <-done:
			if errors.Is(err, remote.ErrNoReply) {
				return indeterminate(fmt.Sprintf("the size may have changed, or may still change: %v; check it with \"./node status\"", err))
			}
			return err
		case <-time.After(progressInterval):
		}
		if now := a.resizeProgress(ctx); now != printed && ctx.Err() == nil {
			fmt.Fprintf(a.session.errs, "node: %s\n", now)
			printed = now
		}
	}
}

// resizeProgress describes the current size and what the resize is waiting for. It works even if
// ctx has expired.
func (a *remoteCommand) resizeProgress(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	r, err := a.Report(ctx)
	if err != nil {
		return explain(err).Error()
	}
	progress := fmt.Sprintf("the size is %d so far", r.Size)
	if !r.Quorum {
		return fmt.Sprintf("%s, and there is no quorum without %s", progress, strings.Join(r.Missing, ", "))
	}
	for i, s := range r.Seats {
		if a.Reach(ctx, s.Node, len(r.Seats)-i) != nil {
			progress += fmt.Sprintf("; %s does not respond", s.Node)
			continue
		}
		if member, err := request.ReportOf(a.Ask(ctx, s.Node, request.ReportCall())); err == nil && !member.Voting {
			progress += fmt.Sprintf("; %s has merged %d of %d slots", s.Node, member.Merged, member.ToMerge)
		}
	}
	return progress
}
