// Command node runs one PaxosKV node, or a local cluster, and opens a shell on it. Its subcommands
// are clients of a running cluster. It is installed as paxoskv: see "paxoskv --help".
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
	"github.com/paxoskv/paxoskv/internal/base/cookie"
	"github.com/paxoskv/paxoskv/internal/base/progname"
)

// Exit statuses. The doctor command has its own.
const (
	statusOK     = 0
	statusFailed = 1 // The node failed, or could not start.
	statusUsage  = 2 // The command line is wrong.
	statusScript = 3 // A command of a script failed.
)

func main() { os.Exit(execute(os.Args[1:])) }

// execute runs the program and returns its exit status. The first signal cancels the command, and a
// second one kills the process. SIGHUP stays ignored if it was inherited as ignored, as under
// nohup.
func execute(args []string) int {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	context.AfterFunc(ctx, stop)
	c := rootCommand()
	c.SetArgs(args)
	c, err := c.ExecuteContextC(ctx)
	return reportError(err, c.CommandPath())
}

// reportError prints the error of a command, if any, and returns the exit status.
func reportError(err error, command string) int {
	text, status := describeError(err)
	if text != "" {
		notef(os.Stderr, "%s", text)
	}
	if status == statusUsage && errors.Is(err, config.ErrUsage) {
		fmt.Fprintf(os.Stderr, "See \"%s --help\".\n", command)
	}
	return status
}

// notef prints a diagnostic line, which starts with the program's name.
func notef(w io.Writer, format string, args ...any) {
	fmt.Fprintf(w, "%s: %s\n", progname.Base, fmt.Sprintf(format, args...))
}

// describeError returns the message for the user and the exit status that belong to err.
func describeError(err error) (text string, status int) {
	var o outcome
	switch {
	case err == nil:
		return "", statusOK
	case errors.Is(err, shell.ErrScript):
		return err.Error(), statusScript
	case errors.As(explain(err), &o):
		return o.text, o.status
	case errors.Is(err, context.Canceled):
		return strings.ReplaceAll(err.Error(), context.Canceled.Error(), "cancelled"), statusFailed
	case errors.Is(err, config.ErrUsage):
		return err.Error(), statusUsage
	}
	return err.Error(), statusFailed
}

// rootCommand returns the command that starts a node, with all subcommands.
func rootCommand() *cobra.Command {
	cfg := &config.Config{}
	root := newRoot(nodeCommand(cfg))
	root.Version = version()
	root.SetVersionTemplate("{{.Version}}\n")
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error { return readEnvironment(c, cfg) }
	cfg.Connections(root.PersistentFlags())
	root.PersistentFlags().SortFlags = false
	root.SetCompletionCommandGroupID(groupMore)
	s := &session{cfg: cfg, out: os.Stdout, errs: os.Stderr}
	s.targets = func(ctx context.Context) ([]string, error) {
		return registeredNodes(ctx, cfg.Host)
	}
	root.AddCommand(localCommand(cfg), renameCommand(), tokenCommand(), backupCommand(s), restoreCommand(s), lockCommand(s))
	root.AddCommand(s.commands()...)
	return root
}

// Groups of commands in the help text.
const (
	groupText, groupTerms, groupStore = "text", "terms", "store"
	groupNodes, groupTry, groupMore   = "nodes", "try", "more"
)

// commandsByGroup returns the subcommands of root in the order of its help text.
func commandsByGroup(root *cobra.Command) (all []*cobra.Command) {
	for _, group := range root.Groups() {
		for _, c := range root.Commands() {
			if c.GroupID == group.ID {
				all = append(all, c)
			}
		}
	}
	return all
}

// commandName returns the words that select c, such as "kv set". It is empty for the root.
func commandName(c *cobra.Command) string {
	_, name, _ := strings.Cut(c.CommandPath(), " ")
	return name
}

// loadCookie sets the default cookie if none is configured, and warns about a questionable one.
func loadCookie(cfg *config.Config) (err error) {
	if cfg.Cookie == "" {
		cfg.Cookie, err = cookie.Default()
	}
	if warning := cookie.Warning(cfg.Cookie); warning != "" && !cfg.Child { // a launcher prints this once for all its nodes
		notef(os.Stderr, "%s", warning)
	}
	return err
}

// checkArgs checks args against the usage line of c, where brackets mark optional arguments.
// Surplus arguments often come from an unquoted term that the user's shell has split, so the error
// suggests quotes.
func checkArgs(c *cobra.Command, args []string) error {
	wanted := strings.Fields(c.Use)[1:]
	expected := strings.Join(append([]string{commandName(c)}, wanted...), " ")
	if len(args) > len(wanted) && !strings.HasSuffix(c.Use, "...") {
		if strings.HasPrefix(args[len(wanted)], "--") {
			return fmt.Errorf("%w: unknown option %s; \"help %s\" lists the options", config.ErrUsage, quote(args[len(wanted)]), commandName(c))
		} else if name := c.Use[strings.LastIndex(c.Use, " ")+1:]; name == "KEY" || name == "VALUE" {
			expected += ", with quotes around a " + name + " that contains spaces or braces"
		}
		return fmt.Errorf("%w: unexpected argument %q; expected: %s", config.ErrUsage, args[len(wanted)], expected)
	}
	for _, name := range wanted[min(len(args), len(wanted)):] {
		if !strings.HasPrefix(name, "[") {
			return fmt.Errorf("%w: %s is missing; expected: %s", config.ErrUsage, name, expected)
		}
	}
	return nil
}
