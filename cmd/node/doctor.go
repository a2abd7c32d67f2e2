package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/probe"
	"github.com/paxoskv/paxoskv/internal/doctor"
	"github.com/paxoskv/paxoskv/internal/progname"
	"github.com/paxoskv/paxoskv/internal/typed"
)

// Exit statuses of the doctor command, besides statusOK.
const (
	statusFindings    = 1
	statusCannotCheck = 2 // The cluster could not be examined.
)

// recheckDelay is the delay before findings are checked again. It filters out transient states,
// such as a starting node, an opening connection or the replacement of a member.
const recheckDelay = 1500 * time.Millisecond

// numberedNode matches the names that this program gives to numbered nodes.
var numberedNode = regexp.MustCompile(`^node[0-9]+@`)

const doctorHelp = `Diagnoses a cluster without joining it, and prints each problem with advice. It starts from the given nodes
(NUMBER, NODE or NODE:PORT), or by default from the nodes named nodeNUMBER on HOST, and discovers the others from them.

The findings come first, the most severe at the top, and then a table of the nodes. LINKS counts a node's connections to
other store nodes, RECORDS the keys that it stores, and CLOCK is its offset from the clock of this machine. RECORDS may
differ briefly between healthy members, because a write needs only a quorum. A second table has the scrubs of the data
directories: INCIDENTS counts the occasions within 30 days on which damage was found, REPAIRED the records that were
repaired since the node's start, and UNREPAIRED the others.

The exit status is 0 if there are no findings, 1 if there are findings, and 2 if the cluster could not be
examined. With --wait it is also 0 if no finding blocks a rolling restart; differing versions, for example, do not.
--wait has no time limit, and also waits until every member and standby has the writes that preceded the command.
A full node cannot obtain them while it has a lower limit than the others. Only that node can safely stop then, so --wait
returns only if the command starts from that node.`

func doctorCommand(s *session) *cobra.Command {
	var d doctorOptions
	c := &cobra.Command{
		Use: "doctor [NODE...]", Short: "diagnose a cluster and suggest remedies", Long: doctorHelp, GroupID: groupNodes,
		RunE: func(c *cobra.Command, nodes []string) error {
			names, err := parseNodes(s.cfg, nodes)
			if err != nil {
				return err
			}
			if s.shell {
				return d.runInSubprocess(c.Context(), s, names)
			}
			return d.run(c.Context(), *s.cfg, names)
		},
	}
	c.Flags().BoolVar(&d.wait, "wait", false, "wait until it is safe to restart the next node")
	c.Flags().BoolVar(&d.json, "json", false, "print the findings and the underlying facts as JSON")
	config.Duration(c.Flags(), &d.stepTimeout, "patience", defaultStepTimeout, "wait up to `TIME` for each step of probing a node")
	return c
}

// parseNodes converts node arguments, each of which may be a comma-separated list, to full node
// names.
func parseNodes(cfg *config.Config, nodes []string) (names []string, err error) {
	for _, node := range typed.List(strings.Join(nodes, ",")) {
		name, err := cfg.Node(node)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", config.ErrUsage, err)
		}
		names = append(names, name)
	}
	return names, nil
}

// doctorOptions are the flags of the doctor command.
type doctorOptions struct {
	json, wait  bool
	stepTimeout time.Duration
}

// run examines the cluster and prints the findings. With --wait it first repeats the examination
// until nothing blocks a restart.
func (d doctorOptions) run(ctx context.Context, cfg config.Config, nodes []string) error {
	var facts doctor.Facts
	var found []doctor.Finding
	err := loadCookie(&cfg)
	began := time.Now()
	for printed := ""; err == nil; {
		waited := time.Since(began)
		facts, found, err = examine(ctx, cfg, nodes, d.stepTimeout)
		// A node may not have detected a bad edit or a missed write from just before this command.
		why := cmp.Or(restartBlocker(found, err), facts.UnreadFile(waited), facts.UncomparedCopy(waited))
		if !d.wait || why == "" || err != nil && !errors.Is(err, errNoNode) {
			break
		}
		if why != printed {
			notef(os.Stderr, "waiting: %s", why)
		}
		printed, err = why, nil
		select {
		case <-time.After(recheckDelay):
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if err == nil && d.json {
		err = doctor.PrintJSON(os.Stdout, facts, found)
	} else if err == nil {
		err = doctor.Print(os.Stdout, facts, found)
	}
	switch {
	case err != nil:
		text, _ := describeError(err)
		notef(os.Stderr, "%s", text)
		return exit(statusCannotCheck)
	case len(found) > 0 && !d.wait:
		return exit(statusFindings)
	}
	return nil
}

// restartBlocker returns the reason why the next node of a rolling restart must not be restarted
// yet, or "".
func restartBlocker(found []doctor.Finding, err error) string {
	if err != nil {
		return err.Error()
	}
	for _, f := range found {
		if !f.Lasting {
			return f.Text
		}
	}
	return ""
}

// defaultStepTimeout is the default of --patience, the timeout of each step in probing a node.
const defaultStepTimeout = 5 * time.Second

// runInSubprocess runs "paxoskv doctor" on behalf of a shell. The doctor starts its own ergo node,
// and a process can have only one, because the ergo runtime uses global variables. A script
// receives the findings without the table.
func (d doctorOptions) runInSubprocess(ctx context.Context, s *session, nodes []string) error {
	self, err := os.Executable()
	if err == nil && len(nodes) == 0 {
		nodes, err = s.targets(ctx)
	}
	if err != nil {
		return err
	}
	args := []string{"doctor", "--patience", d.stepTimeout.String(), fmt.Sprint("--json=", d.json), fmt.Sprint("--wait=", d.wait)}
	c := exec.CommandContext(ctx, self, append(args, nodes...)...)
	c.Args[0] = os.Args[0] // for the name in its messages
	c.Env = s.cfg.Env()
	var errs strings.Builder
	c.Stderr = &errs
	out, err := c.Output()
	var failed *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.As(err, &failed) && failed.ExitCode() != statusFindings:
		return fmt.Errorf("the doctor failed: %w: %s", err, strings.TrimSpace(errs.String()))
	case failed == nil && err != nil:
		return err
	case s.reply == nil || d.json:
		if s.reply != nil {
			s.reply.plain = true
		}
		_, err = s.out.Write(out)
		return err
	}
	found, _, _ := strings.Cut(string(out), "\n\n")
	for line := range strings.Lines(found) {
		s.reply.rows = append(s.reply.rows, strings.TrimSuffix(line, "\n"))
	}
	s.reply.list = true
	return nil
}

// examine probes the cluster and diagnoses it. If there are findings, it repeats that after
// recheckDelay and returns the second result.
func examine(ctx context.Context, cfg config.Config, nodes []string, stepTimeout time.Duration) (facts doctor.Facts, found []doctor.Finding, err error) {
	options, err := clientOptions(&cfg, stepTimeout)
	if err != nil {
		return facts, nil, err
	}
	check := func() error {
		o := probe.Options{Options: options, Nodes: nodes, Ports: cfg.Ports}
		if len(nodes) == 0 {
			o.Registered = true
			o.Nodes, err = registeredNodes(ctx, cfg.Host, `as in "`+progname.Name+` doctor NODE"`)
			if err != nil {
				return err
			}
		}
		facts, err = probe.Look(ctx, o)
		found = doctor.Diagnose(facts)
		return err
	}
	if err := check(); err != nil || len(found) == 0 {
		return facts, found, err
	}
	select {
	case <-time.After(recheckDelay):
	case <-ctx.Done():
		return facts, nil, ctx.Err()
	}
	err = check()
	return facts, found, err
}
