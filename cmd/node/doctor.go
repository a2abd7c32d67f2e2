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
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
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
(NUMBER, NODE or NODE:PORT) or those of --at, or by default from the nodes named nodeNUMBER on HOST, and discovers the
others from them. Each given node must respond, whereas one node of --at is enough.

The findings come first, the most severe at the top, and then a table of the nodes. LINKS counts a node's connections to
other store nodes, RECORDS the keys that it stores, and CLOCK is its offset from the clock of this machine. RECORDS may
differ briefly between healthy members, because a write needs only a quorum. A second table has the scrubs of the data
directories: INCIDENTS counts the occasions within 30 days on which damage was found, REPAIRED the records that were
repaired since the node's start, and UNREPAIRED the others. The last replacement of a member follows, if there was one.

The doctor also warns of stuck work: alarms and messages of entities that keep failing or are overdue, and kinds without
a host. These warnings change neither the exit status nor --wait. With --json they are in the list "work".

The exit status is 0 if there are no findings, 1 if there are findings, and 2 if the cluster could not be
examined. With --wait it is also 0 if no finding blocks a rolling restart; differing versions, for example, do not.
--wait has no time limit, and also waits until every member and standby has the writes that preceded the command.
A full node cannot obtain them while it has a lower limit than the others. Only that node can safely stop then, so --wait
returns only if the command starts from that node.`

func doctorCommand(s *session) *cobra.Command {
	var d doctorOptions
	c := &cobra.Command{
		Use: "doctor [NODE...]", Short: "diagnose a cluster and suggest remedies", Long: doctorHelp, GroupID: groupNodes,
		Args: func(*cobra.Command, []string) error { // runs before the flags are set from the environment
			d.nodes.isAtFromEnv = len(d.nodes.at) == 0
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			if err := d.nodes.parse(s.cfg, args, os.Stderr); err != nil {
				return err
			}
			if s.shell {
				return d.runInSubprocess(c.Context(), s)
			}
			return d.run(c.Context(), *s.cfg)
		},
	}
	addAtFlag(c, &d.nodes.at)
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
	nodes       doctorNodes
	json, wait  bool
	stepTimeout time.Duration
}

// run examines the cluster and prints the findings. With --wait it first repeats the examination
// until nothing blocks a restart.
func (d doctorOptions) run(ctx context.Context, cfg config.Config) error {
	var facts doctor.Facts
	var found []doctor.Finding
	err := loadCookie(&cfg)
	began := time.Now()
	for printed := ""; err == nil; {
		waited := time.Since(began)
		facts, found, err = d.examine(ctx, cfg, printed == "") // later requests find the census that it has started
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
	if err == nil {
		d.nodes.noteOtherCluster(os.Stderr, facts, cfg.Host)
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
func (d doctorOptions) runInSubprocess(ctx context.Context, s *session) error {
	self, err := os.Executable()
	if err == nil && d.nodes.isEmpty() {
		d.nodes.named, err = s.targets(ctx)
	}
	if err != nil {
		return err
	}
	args := []string{"doctor", "--patience", d.stepTimeout.String(), fmt.Sprint("--json=", d.json), fmt.Sprint("--wait=", d.wait)}
	if len(d.nodes.at) > 0 {
		args = append(args, "--at", strings.Join(d.nodes.at, ","))
	}
	c := exec.CommandContext(ctx, self, append(args, d.nodes.named...)...)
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

// examine probes the cluster and diagnoses it. If there is stuck work, and again if there are
// findings, it repeats that after recheckDelay. It returns the last result.
func (d doctorOptions) examine(ctx context.Context, cfg config.Config, awaitCensus bool) (facts doctor.Facts, found []doctor.Finding, err error) {
	options, err := clientOptions(&cfg, d.stepTimeout)
	if err != nil {
		return facts, nil, err
	}
	checkAfter := func(delay time.Duration) {
		if !sleep.For(ctx, delay) {
			err = ctx.Err()
			return
		}
		facts, err = d.nodes.look(ctx, cfg.Host, d.wait, probe.Options{Options: options, Ports: cfg.Ports, AwaitCensus: awaitCensus})
		found = doctor.Diagnose(facts)
	}
	checkAfter(0)
	if err == nil && len(found) == 0 && !d.wait && len(doctor.DiagnoseWork(facts)) > 0 {
		checkAfter(recheckDelay)
	}
	if err == nil && len(found) > 0 {
		checkAfter(recheckDelay)
	}
	return facts, found, err
}
