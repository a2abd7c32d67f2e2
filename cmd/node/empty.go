package main

import (
	"context"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// errNotEmptiable is returned for a bucket that was not declared emptiable.
var errNotEmptiable = outcome{status: statusFailed, reason: "refused",
	text: "the bucket is not emptiable: only a bucket that was started with --emptiable-bucket before its first use can be emptied, " +
		"and not in a cluster that has met an older one"}

// errEmptyIndeterminate is returned if it is unknown whether the bucket was emptied.
var errEmptyIndeterminate = indeterminate(
	"the bucket may have been emptied, or may still be, so put no keys into it yet" + repeatAdvice)

func emptyCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "answer")
	c := clusterCommand(a, "empty BUCKET", "erase all keys of a bucket at once", `
Erases all keys of a bucket that the nodes started with --emptiable-bucket. When the command returns, the keys can be
put again on any node. Keys that are put concurrently may also be erased.`,
		func(ctx context.Context, args []string) error {
			a.Bucket = typed.Value(args[0])
			err := a.Empty(ctx)
			switch {
			case request.ReasonOf(err) == "refused":
				return errNotEmptiable
			case request.ReasonOf(err) == "indeterminate":
				return errEmptyIndeterminate
			case err != nil:
				return err
			}
			return a.print.printOne(etf.Atom("ok"), "ok")
		})
	c.SuggestFor = []string{"clear", "flush", "truncate", "purge"}
	return c
}
