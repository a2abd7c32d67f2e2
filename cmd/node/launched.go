package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/local"
)

// localCluster gives the shell of "paxoskv local" access to the nodes that it started.
type localCluster struct {
	*local.Cluster
	cfg *config.Config
	at  int // The node that the current line addresses; 0 for the first running node.
}

// targets returns the running nodes that the current line may use.
func (l *localCluster) targets(context.Context) ([]string, error) {
	running := l.Running()
	if l.at != 0 {
		running = slices.DeleteFunc(running, func(name string) bool { return name != l.cfg.NameOf(l.at) })
	}
	if len(running) == 0 {
		return nil, outcomes["node_down"]
	}
	return running, nil
}

// parseAt strips the prefix "at N" from a line, and sets l.at to N, or to 0 without the prefix.
func (l *localCluster) parseAt(line string) (rest string, err error) {
	l.at = 0
	word, rest := cutWord(trimIndent(line))
	if word != "at" {
		return line, nil
	}
	number, rest := cutWord(trimIndent(rest))
	l.at, err = l.parseNumber(number)
	return rest, err
}

// parseNumber returns the number of the node that text names: 2, node2 or node2@127.0.0.1.
func (l *localCluster) parseNumber(text string) (int, error) {
	for n := 1; n <= maxLocalNodes; n++ {
		name := l.cfg.NameOf(n)
		short, _, _ := strings.Cut(name, "@")
		if text == strconv.Itoa(n) || text == short || strings.Trim(text, "'") == name {
			return n, nil
		}
	}
	return 0, fmt.Errorf("%w: invalid node %s: expected a number from 1 to %d", config.ErrUsage, quote(text), maxLocalNodes)
}

// commands returns the shell commands that control the node processes.
func (l *localCluster) commands(s *session) []*cobra.Command {
	done := func(do func(*local.Node) error) func(context.Context, int) (any, error) {
		return func(_ context.Context, n int) (any, error) { return etf.Atom("ok"), l.Do(n, do) }
	}
	command := func(use, short string, do func(context.Context, int) (any, error)) *cobra.Command {
		a := s.newRemoteCommand("term", "answer")
		return &cobra.Command{Use: use, Short: short, GroupID: groupNodes, Args: checkArgs, RunE: func(c *cobra.Command, args []string) error {
			n, err := l.parseNumber(args[0])
			if err != nil {
				return err
			}
			answer, err := do(c.Context(), n)
			if err != nil {
				return nodeOutcome(err)
			}
			return a.print.printOne(answer)
		}}
	}
	return []*cobra.Command{
		{Use: "at N COMMAND", Short: "run COMMAND on node N instead of the first running node", GroupID: groupNodes, Run: func(*cobra.Command, []string) {}},
		command("kill-node N", "kill node N with SIGKILL", done((*local.Node).Kill)),
		command("start-node N", "restart node N, or add it as a new node", func(ctx context.Context, n int) (any, error) {
			return etf.Atom(l.cfg.NameOf(n)), l.StartNode(ctx, n)
		}),
		command("pause-node N", "suspend node N with SIGSTOP", done((*local.Node).Pause)),
		command("resume-node N", "resume node N with SIGCONT", done((*local.Node).Resume)),
	}
}

// nodeOutcome converts an error of package local to the outcome whose reason scripts expect.
func nodeOutcome(err error) error {
	for known, reason := range map[error]etf.Atom{local.ErrNodeDown: "node_down", local.ErrNodeUp: "already_started"} {
		if errors.Is(err, known) {
			return outcomes[reason]
		}
	}
	return err
}
