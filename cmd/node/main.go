// Command node runs a PaxosKV node, or several on one machine, and opens a shell on it.
// It also uses and examines a running cluster. "node --help" says how.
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
	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/job"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
	"github.com/paxoskv/paxoskv/internal/cookie"
)

// The exit statuses of the program; the doctor has others.
const (
	statusOK     = 0
	statusFailed = 1 // The node failed, or could not start.
	statusUsage  = 2 // The command line is wrong.
	statusScript = 3 // A command of a script failed.
)

func main() { os.Exit(execute(os.Args[1:])) }

// execute runs the program with its arguments, and returns its exit status. A second signal
// ends it at once. Under nohup it goes on when its terminal is closed.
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

// reportError prints the error of a command, and returns its exit status.
func reportError(err error, command string) int {
	text, status := describeError(err)
	if text != "" {
		fmt.Fprintf(os.Stderr, "node: %s\n", text)
	}
	if status == statusUsage && errors.Is(err, config.ErrUsage) {
		fmt.Fprintf(os.Stderr, "\"%s --help\" says more\n", command)
	}
	return status
}

// describeError is what people read of an error, and its exit status.
func describeError(err error) (text string, status int) {
	var o outcome
	switch {
	case err == nil:
		return "", statusOK
	case errors.Is(err, shell.ErrScript):
		return err.Error(), statusScript
	case errors.As(err, &o):
		return o.text, o.status
	case errors.Is(err, context.Canceled):
		return strings.ReplaceAll(err.Error(), context.Canceled.Error(), "cancelled"), statusFailed
	case errors.Is(err, config.ErrUsage):
		return err.Error(), statusUsage
	}
	return err.Error(), statusFailed
}

// rootCommand is the command for a node, with the other commands below it.
func rootCommand() *cobra.Command {
	cfg := &config.Config{}
	root := newRoot(nodeCommand(cfg))
	root.Version = version()
	root.SetVersionTemplate("{{.Version}}\n")
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		if job.IsChild() { // its wrapper has printed the notices
			return flagsFromEnv(c, io.Discard)
		}
		err := errors.Join(flagsFromEnv(c, os.Stderr), cfg.Inherit(), cfg.Check())
		if !cfg.Child { // its launcher has said it
			for _, line := range config.Doubts(os.Environ(), flagNames(root)) {
				fmt.Fprintf(os.Stderr, "node: %s\n", line)
			}
		}
		return err
	}
	cfg.Connections(root.PersistentFlags())
	root.PersistentFlags().SortFlags = false
	root.SetCompletionCommandGroupID(groupMore)
	s := &session{cfg: cfg, out: os.Stdout, errs: os.Stderr}
	s.targets = func(ctx context.Context) ([]string, error) {
		return registeredNodes(ctx, cfg.Host, "with --at NODE or "+config.EnvOf("at"))
	}
	root.AddCommand(localCommand(cfg), renameCommand(), backupCommand(s), restoreCommand(s), lockCommand(s))
	root.AddCommand(s.commands()...)
	return root
}

// flagNames lists the flags of a command and of those below it.
func flagNames(c *cobra.Command) (names []string) {
	add := func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	}
	c.PersistentFlags().VisitAll(add)
	c.Flags().VisitAll(add)
	for _, below := range c.Commands() {
		names = append(names, flagNames(below)...)
	}
	return names
}

// Groups of commands in the help text.
const groupStore, groupNodes, groupTry, groupMore = "store", "nodes", "try", "more"

// loadCookie finds the cookie if it is not on the command line.
func loadCookie(cfg *config.Config) (err error) {
	if cfg.Cookie == "" {
		cfg.Cookie, err = cookie.Default()
	}
	if warning := cookie.Warning(cfg.Cookie); warning != "" && !cfg.Child { // its launcher has said it
		fmt.Fprintf(os.Stderr, "node: %s\n", warning)
	}
	return err
}

// checkArgs checks that a command has the arguments that its line of usage names. Those in
// brackets may be left out. A shell makes several of one that has blanks or braces.
func checkArgs(c *cobra.Command, args []string) error {
	wanted := strings.Fields(c.Use)[1:]
	expected := c.Use
	if len(args) > len(wanted) {
		if strings.HasPrefix(args[len(wanted)], "--") {
			return fmt.Errorf("%w: there is no option %s; \"help %s\" lists them", config.ErrUsage, quote(args[len(wanted)]), c.Name())
		} else if name := c.Use[strings.LastIndex(c.Use, " ")+1:]; name == "KEY" || name == "VALUE" {
			expected += ", with quotes around a " + name + " that has blanks or braces"
		}
		return fmt.Errorf("%w: %q is not expected here; expected: %s", config.ErrUsage, args[len(wanted)], expected)
	}
	for _, name := range wanted[len(args):] {
		if !strings.HasPrefix(name, "[") {
			return fmt.Errorf("%w: %s is missing; expected: %s", config.ErrUsage, name, expected)
		}
	}
	return nil
}
