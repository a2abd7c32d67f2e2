package main

import (
	"context"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/internal/scrub"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/typed"
)

const scrubHelp = `Verifies all data on the disks of the given nodes, or by default of all nodes, and waits until they have repaired the
damage. The nodes also do that by themselves, more slowly: see --scrub-interval. Requests continue meanwhile, and the
scrub continues if you interrupt the command. --timeout limits a node's time without progress.

It prints its progress, and then a row for each node. FOUND counts the damaged places, which may be unused. REPAIRED
and UNREPAIRED count records, and no reachable node has the value of the LOST ones. RESULT is clean, repaired or
in_memory, or else the command fails: unrepaired, unverified (the node is down, or makes no progress) or unsupported
(it runs release 0.6 or earlier).

` + outcomesHelp

func scrubCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("table", "node", "result", "verified", "found", "repaired", "unrepaired", "lost", "lost_keys")
	a.print.list, a.Timeout = true, time.Minute
	c := &cobra.Command{
		Use: "scrub [NODE...]", Short: "verify and repair the data on the disks", Long: scrubHelp, GroupID: groupStore,
		RunE: func(c *cobra.Command, args []string) error {
			nodes, err := parseNodes(s.cfg, args)
			if err != nil {
				return err
			}
			if len(a.at) == 0 {
				a.at = typed.List(strings.Join(args, ","))
			}
			connecting, cancel := context.WithTimeout(c.Context(), a.Timeout)
			defer cancel()
			return a.withClient(connecting, func() error { return a.scrub(c.Context(), nodes) })
		},
	}
	a.addFlags(c)
	return c
}

// scrub scrubs some nodes, or all, and prints the progress and the results.
func (a *remoteCommand) scrub(ctx context.Context, nodes []string) error {
	results, err := scrub.Run(ctx, &a.Cluster, nodes, a.Timeout, func(line string) { notef(a.session.errs, "%s", line) })
	if err != nil {
		return err
	}
	var problems []string
	for i := range results {
		if err := a.printScrub(&results[i]); err != nil {
			return err
		}
		if !results[i].Outcome.IsSuccess() {
			problems = append(problems, results[i].Problem)
		}
	}
	if err := a.print.flush(); err != nil || len(problems) == 0 {
		return err
	}
	return outcome{status: statusFailed, text: "some data is unrepaired or unverified:\n  " + strings.Join(problems, "\n  ")}
}

// bytesCell is a size. JSON has it as a number.
type bytesCell int64

func (b bytesCell) String() string { return status.FormatBytes(int64(b)) }

func (a *remoteCommand) printScrub(r *scrub.Result) error {
	keys := etf.List{}
	for _, key := range r.LostKeys {
		keys = append(keys, []byte(key))
	}
	whole := etf.Tuple{etf.Atom(r.Node), etf.Atom(r.Outcome), r.Verified, r.Found, r.Repaired, r.Unrepaired, r.Lost, keys}
	return a.print.row(whole, r.Node, r.Outcome, bytesCell(r.Verified), r.Found, r.Repaired, r.Unrepaired, r.Lost,
		append([]string{}, r.LostKeys...))
}
