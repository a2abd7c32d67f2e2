package main

import (
	"context"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

const usageHelp = `
Prints the number of keys, and their bytes as the limit stored counts them, for the largest buckets, prefixes and
kinds of entities. A prefix is the first path segment of a text key, such as app/, or the atom that begins a tuple,
such as {user}. A row without a name has all other keys. A kind includes its messages and receipts. In a
large store, raise --timeout to wait for a new count.`

func usageCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("table", "by", "bucket", "name", "keys", "bytes", "stored")
	a.print.list = true
	a.Timeout = time.Minute // a member takes about five seconds to count a million keys
	return clusterCommand(a, "usage", "print the stored bytes by bucket, prefix and entity kind", usageHelp,
		func(ctx context.Context, _ []string) error {
			u, isCurrent, err := a.Usage(ctx)
			if err != nil {
				return err
			}
			if !isCurrent {
				age := (time.Duration(u.Age) * time.Millisecond).Round(time.Second)
				notef(s.errs, "this count is %v old; repeat the command, or raise --timeout", age)
			}
			return printUsage(a, u)
		})
}

func printUsage(a *remoteCommand, u status.Census) error {
	for _, list := range []struct {
		by     string
		groups []status.Group
	}{{"bucket", u.Buckets}, {"prefix", u.Prefixes}, {"kind", u.Kinds}} {
		for _, g := range list.groups {
			whole := etf.Tuple{etf.Atom(list.by), []byte(g.Bucket), []byte(g.Name), g.Keys, g.Bytes}
			if err := a.print.row(whole, list.by, g.Bucket, g.Name, g.Keys, g.Bytes, status.FormatBytes(g.Bytes)); err != nil {
				return err
			}
		}
	}
	return a.print.flush()
}
