package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/neterr"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

const watchHelp = `
Prints the value of KEY, or without KEY those of all keys or of the keys with --prefix, and then each change
until it is interrupted:

  {chosen,Key,Rev,Value,Ties}   Key has this value now
  {erased,Key,Rev}              Key has no value now
  {missed,Key}, missed          changes were missed; the current state follows
  {behind,Key}, behind          changes may be delayed until the next current
  {current,Key}, current        everything chosen so far has been printed

Ties has {mutable,true} for a mutable key, and {since,Rev} if the entry continues the tenure that began with
that rev. If the node fails, or has had no quorum for 5 s, the watch prints missed and continues on another node.
If a value is lost, it prints the other keys, and then fails.`

func watchCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "event", "key", "value", "rev", "ties", "since")
	c := keyCommand(a, "watch [KEY]", "print the changes of one key or of all keys", watchHelp, nil)
	var flag prefixFlag
	flag.addTo(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		about, err := s.parseTerms(args)
		if err != nil {
			return err
		}
		prefix, err := flag.parse(s)
		if err != nil {
			return err
		}
		if prefix.Term() != nil && len(about) > 0 {
			return fmt.Errorf("%w: give either KEY or --prefix", config.ErrUsage)
		}
		handle := a.checkingNotation(c.Context(), prefix.Term(), otherNotations(prefix.Term()), a.printEvent)
		return a.repeatWatch(c, func(ctx context.Context) error { return a.watchOnce(ctx, about, prefix, handle) })
	}
	return c
}

// repeatWatch runs a watch on one node after another, until it fails, c is canceled or the reader
// of the output exits.
func (a *remoteCommand) repeatWatch(c *cobra.Command, watch func(context.Context) error) error {
	if a.session.reply != nil {
		return fmt.Errorf("%w: %s never returns, so a shell script cannot use it; run %s outside the shell",
			config.ErrUsage, commandName(c), c.CommandPath())
	}
	ctx, stop := context.WithCancel(c.Context())
	defer stop()
	if !a.session.shell {
		signal.Ignore(syscall.SIGPIPE)
		go func() {
			if awaitReaderExit(os.Stdout) {
				stop()
			}
		}()
	}
	return a.withClient(ctx, func() error {
		for ctx.Err() == nil {
			if err := watch(ctx); neterr.BrokenPipe.Matches(err) {
				return nil
			} else if err != nil {
				return err
			}
		}
		return nil
	})
}

// An eventHandler processes an event of a watch. An error ends the watch.
type eventHandler func(request.Notification) error

// watchOnce passes the events of one watch, on one node, to handle.
func (a *remoteCommand) watchOnce(ctx context.Context, about etf.List, prefix remote.Prefix, handle eventHandler) error {
	if prefix.Term() == nil {
		return a.Watch(ctx, about, handle)
	}
	return a.WatchPrefix(ctx, prefix.Term(), func(n request.Notification) error {
		if n.Key != nil && !prefix.Selects(n.Key) {
			return nil
		}
		return handle(n)
	})
}

// printEvent prints a watch event as one row.
func (a *remoteCommand) printEvent(n request.Notification) error {
	cells := []any{n.Name, nil, nil, revCell(n.Rev), nil, sinceCell(n.Entry)}
	if n.Key != nil {
		cells[1] = termCell{n.Key}
	}
	if n.Name == "chosen" {
		cells[2], cells[4] = termCell{n.Value}, tiesOf(n.Entry)
	}
	return errors.Join(a.print.row(n.Event, cells...), a.print.flush())
}
