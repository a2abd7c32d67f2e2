package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/local"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
	"github.com/paxoskv/paxoskv/internal/typed"
)

// stopTimeout bounds the end of a node. If it takes longer nothing is lost, because the
// other nodes notice its end either way.
const stopTimeout = 5 * time.Second

// start is startNode; tests of the program replace it by a node without a store.
var start = startNode

var (
	errNodeFailed  = errors.New("the node failed")
	errStopTimeout = errors.New("the node did not stop in time")
)

const nodeHelp = `Starts a node of the store and opens a shell on it. In a terminal the shell edits lines; from a
pipe it reads a script. The argument is the name of the node:

  NUMBER     nodeNUMBER@HOST; it connects to the NUMBER nodes before it and after it
  _          the same, with the lowest free number from 1 on
  NAME@HOST  this name; it connects to the nodes in --join

The exit status is 0 after success, 1 if the node failed or could not start, 2 if the command
line is wrong, and 3 if a command of a script failed and --stop-on-error is given.

Each flag can also be set in the environment: --data-dir as PAXOSKV_DATA_DIR.`

// nodeCommand starts one node.
func nodeCommand(cfg *config.Config) *cobra.Command {
	c := &cobra.Command{
		Use: "node NUMBER | _ | NAME@HOST", Long: nodeHelp,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return fmt.Errorf("%w: a node is missing: its number, _ or NAME@HOST; to try things, \"./node local\" starts three", config.ErrUsage)
			}
			if _, err := parseNodeArg(c, cfg, args[0]); err != nil || len(args) == 1 {
				return err
			}
			return fmt.Errorf("%w: %s is not expected here", config.ErrUsage, quote(args[1]))
		},
		RunE: func(c *cobra.Command, args []string) error {
			number, err := parseNodeArg(c, cfg, args[0])
			if err != nil {
				return err
			}
			if err := loadCookie(cfg); err != nil {
				return err
			}
			return withLog(*cfg, func(log nodeLog) error { return serveNode(c.Context(), *cfg, number, log) })
		},
	}
	cfg.EveryNode(c.Flags())
	cfg.OneNode(c.Flags())
	c.Flags().SortFlags = false
	return c
}

// lowestFree stands for the lowest free number, and unnumbered for a node with a name.
const lowestFree, unnumbered = -1, -2

// parseNodeArg reads the node's number from the command line.
func parseNodeArg(c *cobra.Command, cfg *config.Config, who string) (int, error) {
	who = typed.Value(who)
	n, numbered := config.Number(who)
	switch {
	case numbered:
		return n, nil
	case who == "_" && cfg.DataDir != "":
		return 0, fmt.Errorf("%w: --data-dir belongs to one node: give that node's number or name instead of _", config.ErrUsage)
	case who == "_":
		return lowestFree, nil
	case config.IsNode(who):
		cfg.Name = who
		_, cfg.Host, _ = strings.Cut(who, "@")
		return unnumbered, nil
	}
	return 0, fmt.Errorf("%w: %s (a node is a number from 0 to %d, _ or NAME@HOST)", config.ErrUsage, unknownCommandText(c, who), config.MostNodes)
}

// serveNode runs one node and its shell.
func serveNode(ctx context.Context, cfg config.Config, number int, log nodeLog) error {
	chooseShell(&cfg, log)
	n, err := startAny(ctx, cfg, number, log.logger)
	if err != nil && ctx.Err() == nil {
		return err
	} else if err != nil {
		return nil // a signal is an orderly end
	}
	name := n.Name()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	go func() {
		select {
		case <-n.Ended():
			end(fmt.Errorf("%w: %w", errNodeFailed, n.Err()))
		case <-ctx.Done():
		}
	}()
	if cfg.NoEPMD { // for the doctor
		cfg.Ports[name] = cfg.Port
	}
	s := &session{cfg: &cfg, client: client.Of(n.wire, n.Node()), embedded: true}
	s.targets = func(context.Context) ([]string, error) { return []string{name}, nil }
	err = s.runShell(ctx, &shell.Shell{Prompt: name + "> ", Greeting: name + " is up; help lists the commands", Logs: log.lines})
	if cause := context.Cause(ctx); errors.Is(cause, errNodeFailed) {
		return cause
	}
	return errors.Join(err, stopNode(n))
}

// startAny starts the node that the command line names, or the one with the lowest free
// number. The port mapper decides between nodes that start at the same time.
func startAny(ctx context.Context, cfg config.Config, number int, log *slog.Logger) (*node, error) {
	if number == unnumbered {
		return start(ctx, cfg, log)
	}
	last := number
	if number == lowestFree {
		number, last = 1, config.MostNodes
	}
	for {
		n, err := start(ctx, cfg.Numbered(number), log)
		if !errors.Is(err, errNameTaken) || number == last {
			return n, err
		}
		number++
	}
}

// chooseShell decides whether there is a shell. A service has none, and goes on when it gets SIGHUP: by
// that, daemons are told that their files have changed, and a node reads its certificates again by
// itself. At a terminal the signal says that this is closed.
func chooseShell(cfg *config.Config, log io.Writer) {
	terminal := term.IsTerminal(int(os.Stdin.Fd()))
	in, err := os.Stdin.Stat()
	device := err != nil || in.Mode()&os.ModeCharDevice != 0 // a terminal, or /dev/null
	if !cfg.NoShell && device && (!terminal || inBackground(os.Stdin)) {
		cfg.NoShell = true
		fmt.Fprintln(log, "node: nobody can type here, so there is no shell; a signal ends it")
	}
	if cfg.NoShell && !terminal {
		signal.Ignore(syscall.SIGHUP)
	}
}

// stopNode ends a node, and waits for a limited time.
func stopNode(n *node) error {
	stopped := make(chan struct{})
	go func() { n.Stop(); close(stopped) }()
	select {
	case <-stopped:
		return nil
	case <-time.After(stopTimeout):
		return errStopTimeout
	}
}

// atTerminal says whether a person reads and types.
func atTerminal() bool {
	return term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stdout.Fd()))
}

// runShell opens a shell, if there is to be one, and returns when that or ctx has ended.
func (s *session) runShell(ctx context.Context, sh *shell.Shell) (err error) {
	if s.cfg.Child {
		fmt.Println(local.Ready)
		var stop context.CancelFunc
		ctx, stop = context.WithCancel(ctx)
		go func() { _, _ = io.Copy(io.Discard, os.Stdin); stop() }()
	}
	if s.cfg.NoShell || s.cfg.Child {
		s.disconnect()
		<-ctx.Done()
		return nil
	}
	s.shell, s.errs = true, sh.Logs
	sh.Run, sh.Complete, sh.StopOnError = s.run, s.complete, s.cfg.StopOnError
	if atTerminal() {
		err = sh.Terminal(ctx, os.Stdin, os.Stdout)
	} else {
		s.reply = &scriptReply{}
		err = sh.Pipe(ctx, os.Stdin, os.Stdout)
	}
	s.disconnect()
	if ctx.Err() != nil {
		return nil // A signal is an orderly end; a failed node reports that itself.
	}
	return err
}

// newLogger writes each record as one line, as the shell's terminal needs it.
func newLogger(cfg config.Config, to io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{Level: cfg.LogLevel}))
}
