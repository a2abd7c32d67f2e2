package main

import (
	"context"
	"errors"
	"slices"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"
)

// clusterInfoCommand returns the command cluster, which scripts use to wait until all nodes are
// connected.
func clusterInfoCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "size", "nodes", "quorum")
	return clusterCommand(a, "cluster", "print the size, connected nodes and quorum state", `
Prints the cluster size, the connected nodes and whether there is a quorum, as the first node that replies sees
them. Unlike "paxoskv status" it succeeds without a quorum.`,
		func(ctx context.Context, _ []string) error {
			r, err := a.Report(ctx)
			if err != nil {
				return err
			}
			names := []string{r.Node}
			for _, p := range r.Peers {
				if p.Connected && p.Store {
					names = append(names, p.Node)
				}
			}
			slices.Sort(names)
			var nodes etf.List
			for _, name := range names {
				nodes = append(nodes, etf.Atom(name))
			}
			return a.print.printOne(etf.List{etf.Tuple{etf.Atom("size"), r.Size}, etf.Tuple{etf.Atom("nodes"), nodes}, etf.Tuple{etf.Atom("quorum"), r.Quorum}},
				r.Size, termCell{nodes}, r.Quorum)
		})
}

func membersCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("table", "node", "state")
	a.print.list = true
	return clusterCommand(a, "members", "list the voting members", `
Lists the members and their states as one node sees them: connected, away (disconnected, or its seat was
vacated), or restarted (not yet readmitted as a member). "paxoskv doctor" queries all nodes.`,
		func(ctx context.Context, _ []string) error {
			r, err := a.Report(ctx)
			if err != nil {
				return err
			}
			for _, s := range r.Seats {
				state := "connected"
				if s.Vacated || s.Node != r.Node && !r.Connected(s.Node) {
					state = "away"
				} else if s.Node == r.Node && s.Incarnation != r.Incarnation {
					state = "restarted"
				}
				if err := a.print.row(etf.Atom(s.Node), s.Node, state); err != nil {
					return err
				}
			}
			return a.print.flush()
		})
}

func statusCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("table", "node", "cluster", "epoch", "members", "size", "quorum")
	return clusterCommand(a, "status", "report whether there is a quorum", `
Prints the state of the cluster as the first node that replies sees it. Without a quorum the exit status
is 4; run "paxoskv doctor" to find the cause.`,
		func(ctx context.Context, _ []string) error {
			r, err := a.Report(ctx)
			if err != nil {
				return err
			}
			quorum := etf.Tuple{etf.Atom("quorum"), r.Quorum}
			err = a.print.row(quorum, r.Node, r.Cluster, r.Epoch, len(r.Seats), r.Size, r.Quorum)
			if err == nil && !r.Quorum {
				err = outcome{status: statusNoQuorum, text: r.WithoutQuorum(), reason: "no_quorum"}
			}
			return errors.Join(err, a.print.flush())
		})
}
