package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// clusterCommand returns a cobra command that calls do with a client, and has the flags of all
// remote commands.
func clusterCommand(a *remoteCommand, use, short, long string, do func(context.Context, []string) error) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Long: strings.TrimSpace(long + "\n\n" + outcomesHelp), GroupID: groupStore,
		Args: checkArgs, RunE: a.run(do)}
	a.addFlags(c)
	return c
}

// keyCommand is clusterCommand for a key that is a term, with --bucket and completion of the key.
func keyCommand(a *remoteCommand, use, short, long string, do func(context.Context, []string) error) *cobra.Command {
	c := clusterCommand(a, use, short, long, do)
	a.addBucketFlag(c)
	c.GroupID, c.ValidArgsFunction = groupTerms, a.completeKey
	return c
}

const keysHelp = `
Lists the keys of a bucket that have a value. Up to 1000 keys are sorted. More keys are printed as they
arrive; pipe them to sort if the order matters. Every key that exists throughout the listing is printed exactly once.`

// maxSortedKeys is the largest number of keys that is buffered and printed in sorted order.
const maxSortedKeys = 1000

func keysCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "key", "value", "rev", "ties", "since")
	a.print.list = true
	c := clusterCommand(a, "keys", "list the keys that have a value", keysHelp, nil)
	c.GroupID, c.SuggestFor = groupTerms, []string{"list", "ls", "scan"}
	var flag prefixFlag
	flag.addTo(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		prefix, err := flag.parse(s)
		if err != nil {
			return err
		}
		return a.withClient(c.Context(), func() error { return a.printKeys(c.Context(), prefix) })
	}
	a.addBucketFlag(c)
	return c
}

// printKeys prints the keys with a prefix.
func (a *remoteCommand) printKeys(ctx context.Context, prefix remote.Prefix) (err error) {
	isEmpty := true
	printRow := func(e request.Entry) error {
		isEmpty = false
		return a.print.row(e.Key, termCell{e.Key}, termCell{e.Value}, revCell(e.Rev), tiesOf(e), sinceCell(e))
	}
	if a.print.format == "term" {
		err = a.printListing(ctx, prefix, false, printRow)
	} else {
		err = a.printListing(ctx, prefix, true, printRow, request.OptSince)
	}
	if err == nil && isEmpty {
		return a.checkNotation(ctx, prefix.Term(), otherNotations(prefix.Term()))
	}
	return err
}

// printListing calls printRow for the keys with a prefix: sorted if there are at most
// maxSortedKeys, otherwise as they arrive.
func (a *remoteCommand) printListing(ctx context.Context, prefix remote.Prefix, withValues bool,
	printRow func(request.Entry) error, extensions ...request.Option) error {
	var buffered []request.Entry
	streaming := false
	show := func(entries []request.Entry) error {
		for _, e := range entries {
			if err := printRow(e); err != nil {
				return err
			}
		}
		return a.print.flush()
	}
	err := a.ListPrefix(ctx, prefix, withValues, func(page []request.Entry) error {
		if page = append(buffered, page...); !streaming && len(page) <= maxSortedKeys {
			buffered = page
			return nil
		}
		buffered, streaming = nil, true
		return show(page)
	}, extensions...)
	slices.SortFunc(buffered, func(x, y request.Entry) int {
		return strings.Compare(cellText(termCell{x.Key}), cellText(termCell{y.Key}))
	})
	return errors.Join(err, show(buffered))
}

// completeKey returns the existing keys that start with word, for shell completion.
func (a *remoteCommand) completeKey(c *cobra.Command, args []string, word string) (keys []cobra.Completion, _ cobra.ShellCompDirective) {
	a.Timeout = time.Second
	_ = a.run(func(ctx context.Context, _ []string) error {
		return a.List(ctx, false, func(page []request.Entry) error {
			for _, e := range page {
				if key := cellText(termCell{e.Key}); len(args) == 0 && strings.HasPrefix(key, word) {
					keys = append(keys, key)
				}
			}
			return nil
		})
	})(c, args)
	slices.Sort(keys)
	return keys, cobra.ShellCompDirectiveNoFileComp
}

const infoHelp = `
Prints what each member stores for KEY, for troubleshooting: a live entry, a tombstone (the key was
erased), or nothing. For a live entry it also prints the state of the ties on that member: holds (all are intact),
suspect (the member has lost the connection to the node of a tie), or gone (a tie no longer exists). To read the
value, use "paxoskv get".`

func infoCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("table", "node", "holds", "rev", "ties", "state")
	a.print.list = true
	return keyCommand(a, "info KEY", "print what each member stores for a key", infoHelp,
		func(ctx context.Context, args []string) error {
			key, err := s.parseTerms(args)
			if err != nil {
				return err
			}
			members, err := request.MembersOf(a.Send(ctx, request.InfoCall(key[0])))
			if err != nil {
				return err
			}
			for _, m := range members {
				cells := []any{m.Node, m.State, revCell(m.Rev), nil, nil}
				if m.State == bucket.Live {
					cells[3], cells[4] = archive.TiesOf(m.Entry), m.TieState
				}
				if err := a.print.row(m.Term, cells...); err != nil {
					return err
				}
			}
			return a.print.flush()
		})
}
