package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/resize"
	"github.com/paxoskv/paxoskv/internal/base/progname"
)

const resizeHelp = `Changes the number of voting members, one member at a time. A cluster of one grows in one step, and needs a
connected spare for each new seat. If too few nodes are connected for all steps, it changes nothing and reports what
is missing. An error does not undo completed steps: repeat the command to continue. After exit status 5 the size may
still change by one step.

A shrink removes only vacant seats and members that are down, so stop the members to remove first. They need not have
merged, so a shrink also undoes a growth whose new members have failed.

It prints its progress, and returns when every connected member has the data. --timeout limits the time without
progress. If it expires after the size is reached, the command warns and succeeds.

` + outcomesHelp

// resizeReplyGrace allows for a reply that is queued behind the traffic of a merge. Without the
// reply, the resize could not continue.
const resizeReplyGrace = 3 * time.Second

func resizeCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "size")
	a.Timeout, a.ReplyGrace = time.Minute, resizeReplyGrace
	c := &cobra.Command{
		Use: "resize N", Short: "change the number of members to N", Long: resizeHelp, GroupID: groupStore, Args: checkArgs,
		RunE: func(c *cobra.Command, args []string) error {
			size, err := strconv.Atoi(args[0])
			if err != nil || size < 1 || size > 1<<10 {
				return fmt.Errorf("%w: invalid size %s: expected a number from 1 to %d", config.ErrUsage, shorten(args[0]), 1<<10)
			}
			connecting, cancel := context.WithTimeout(c.Context(), a.Timeout)
			defer cancel()
			return a.withClient(connecting, func() error { return a.resize(c.Context(), size) })
		},
	}
	a.addFlags(c)
	return c
}

// resize changes the size, and prints the progress and the result.
func (a *remoteCommand) resize(ctx context.Context, size int) error {
	err := resize.Run(ctx, &a.Cluster, size, a.Timeout, func(line string) { notef(a.session.errs, "%s", line) })
	switch {
	case errors.Is(err, remote.ErrNoReply):
		return indeterminate(fmt.Sprintf("the size may have changed, or may still change: %v; check it with \"%s status\"", err, progname.Name))
	case err != nil:
		return err
	}
	return a.print.printOne(etf.Atom("ok"), size)
}
