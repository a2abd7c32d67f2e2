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

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/local"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/serve/cleanstop"
)

// stopTimeout limits how long the program waits for its node to stop. Exiting earlier is safe,
// because the other nodes detect the exit anyway.
const stopTimeout = 5 * time.Second

// start is startNode. Tests replace it with a function that makes the store fail.
var start = startNode

var (
	errNodeFailed  = errors.New("the node failed")
	errStopTimeout = errors.New("the node did not stop in time")
)

const nodeHelp = `Runs the nodes of a PaxosKV cluster, and is their client. To try it, start three nodes, and write and read a key in
their shell or in another terminal:

  paxoskv local
  paxoskv kv set app/mode fast
  paxoskv kv get app/mode

Without a command, it starts one node and opens a shell on it. The shell is interactive at a terminal, and reads a
script from a pipe. The argument names the node:

  NUMBER     nodeNUMBER@HOST; it connects to the NUMBER nodes before it and after it
  _          the same, with the lowest free number, starting at 1
  NAME@HOST  this name; it connects to the nodes in --join

A node needs one of --data-dir, --in-memory and --no-seat, except that a NUMBER or _ on loopback is in memory by
default. To listen beyond loopback, it needs TLS or --plaintext.

The exit status is 0 on success, 1 if the node failed or could not start, 2 for a usage error, and 3 if a command of
a script failed. The help of each command has its own statuses.

Each flag can also be set in the environment, for example --data-dir as PAXOSKV_DATA_DIR. Values may have the quotes
and spaces that environment files leave. A node rejects a variable that is unknown, empty or in conflict with its flag.
Without a shell and a terminal, a node ignores SIGHUP.

Paths such as docs/operating/tls.md are pages of the manual. It is in the release archive, and at
https://github.com/paxoskv/paxoskv.`

// nodeCommand returns the command that starts one node.
func nodeCommand(cfg *config.Config) *cobra.Command {
	c := &cobra.Command{
		Use: progname.Base + " NUMBER | _ | NAME@HOST", Long: nodeHelp,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return fmt.Errorf("%w: the node name is missing: pass a number, _ or NAME@HOST, or run \"%s local\" for a trial cluster of three", config.ErrUsage, progname.Name)
			}
			if _, err := parseNodeArg(c, cfg, args[0]); err != nil || len(args) == 1 {
				return err
			}
			return fmt.Errorf("%w: unexpected argument %s", config.ErrUsage, quote(args[1]))
		},
		RunE: func(c *cobra.Command, args []string) error {
			number, err := parseNodeArg(c, cfg, args[0])
			if err != nil {
				return err
			}
			if err := cfg.CheckStorage(cfg.Child || number != unnumbered && cfg.IsOnLoopback()); err != nil {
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

// Special results of parseNodeArg: lowestFree selects the lowest free number, and unnumbered means
// NAME@HOST.
const lowestFree, unnumbered = -1, -2

// parseNodeArg returns the node number that the argument selects. For NAME@HOST it stores the name
// and host in cfg.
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
	case strings.Contains(who, "@"):
		return 0, fmt.Errorf("%w: %s is not a node name: NAME and HOST have only letters, digits, _, . and -, or HOST is an IPv6 address; "+
			"set a port with --port", config.ErrUsage, quote(who))
	}
	return 0, fmt.Errorf("%w: %s (a node is a number from 0 to %d, _ or NAME@HOST)", config.ErrUsage, unknownCommandText(c, who), config.MostNodes)
}

// serveNode runs one node and its shell.
func serveNode(ctx context.Context, cfg config.Config, number int, log nodeLog) error {
	chooseShell(&cfg, log)
	notifySystemd(log.logger, "STATUS=not ready: starting, and loading its data")
	n, err := awaitStart(ctx, func() (*node, error) { return startAny(ctx, cfg, number, log.logger) })
	if err != nil && ctx.Err() == nil {
		return err
	} else if err != nil {
		return nil // a signal causes a clean exit
	}
	name := n.Name()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	go func() {
		select {
		case <-n.Driver.Ended():
			end(fmt.Errorf("%w: %w", errNodeFailed, n.Driver.Err()))
		case <-ctx.Done():
		}
	}()
	go notifyWhenReady(ctx, n)
	if cfg.NoEPMD { // for the doctor
		cfg.Ports[name] = cfg.Port
	}
	s := &session{cfg: &cfg, client: client.Of(n.wire, n.Node()), embedded: true}
	s.targets = func(context.Context) ([]string, error) { return []string{name}, nil }
	err = s.runShell(ctx, &shell.Shell{Prompt: name + "> ", Greeting: name + " is up\n" + greetingHint, Logs: log.lines})
	if cause := context.Cause(ctx); errors.Is(cause, errNodeFailed) {
		return cause
	}
	return errors.Join(err, stopNode(n))
}

// awaitStart returns the result of start, but waits at most stopTimeout after ctx is canceled. Some
// steps of a load cannot be interrupted, and the data directory tolerates an exit at any time.
func awaitStart(ctx context.Context, start func() (*node, error)) (*node, error) {
	var n *node
	done := make(chan error, 1)
	go func() {
		var err error
		n, err = start()
		done <- err
	}()
	select {
	case err := <-done:
		return n, err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return n, err
	case <-time.After(stopTimeout):
		return nil, errStopTimeout
	}
}

// startAny starts the node that the command line names, or the one with the lowest free number.
// EPMD arbitrates between nodes that start at the same time.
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

// chooseShell disables the shell if standard input cannot provide commands. A service, which has
// neither a shell nor a terminal, ignores SIGHUP: service managers send it to request a reload, and
// a node reloads its certificates automatically. At a terminal SIGHUP means a hangup, and stops the
// node.
func chooseShell(cfg *config.Config, log io.Writer) {
	terminal := term.IsTerminal(int(os.Stdin.Fd()))
	in, err := os.Stdin.Stat()
	device := err != nil || in.Mode()&os.ModeCharDevice != 0 // a terminal, or /dev/null
	if !cfg.NoShell && device && (!terminal || inBackground(os.Stdin)) {
		cfg.NoShell = true
		notef(log, "standard input is not interactive, so there is no shell; send SIGTERM to stop")
	}
	if cfg.NoShell && !terminal {
		signal.Ignore(syscall.SIGHUP)
	}
}

// stopNode stops a node cleanly, and waits at most stopTimeout for its exit. It returns an error
// if the next start may not find the data.
func stopNode(n *node) error {
	notifySystemd(n.Driver.Logger(), daemon.SdNotifyStopping)
	cleanstop.Prepare(n.Store)
	stopped := make(chan struct{})
	go func() { n.Stop(); close(stopped) }()
	select {
	case <-stopped:
		return n.Driver.StopError()
	case <-time.After(stopTimeout):
		return errStopTimeout
	}
}

// atTerminal reports whether standard input and standard output are terminals.
func atTerminal() bool {
	return term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stdout.Fd()))
}

// runShell runs the shell until it exits or ctx is canceled. Without a shell it only waits for ctx.
// The child of a launcher reports that it is ready, and returns when its standard input closes.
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
	sh.Run, sh.Complete = s.run, s.complete
	if atTerminal() {
		err = sh.Terminal(ctx, os.Stdin, os.Stdout)
	} else {
		s.reply = &scriptReply{}
		err = sh.Pipe(ctx, os.Stdin, os.Stdout)
	}
	s.disconnect()
	if ctx.Err() != nil {
		return nil // a signal causes a clean exit, and the caller reports a failed node
	}
	return err
}

// newLogger returns a logger that writes each record as one line, which the shell's terminal
// requires.
func newLogger(cfg config.Config, to io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{Level: cfg.LogLevel}))
}
