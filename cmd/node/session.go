package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/local"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// session is the state that commands share. The program runs one command in a session, and a shell
// runs one per line.
type session struct {
	cfg       *config.Config
	out, errs io.Writer
	// targets returns the nodes to query if --at is not given.
	targets func(context.Context) ([]string, error)
	client  *client.Client // nil until a command needs it

	shell    bool
	embedded bool          // The shell runs inside a node, which owns client.
	local    *localCluster // The nodes of "node local"; nil in other shells.
	reply    *scriptReply  // The reply to the current line of a script; nil at a terminal and outside a shell.
}

// commands returns the commands that are available both on the command line and in a shell.
func (s *session) commands() []*cobra.Command {
	return append(adminCommands(s), kvCommand(s), putCommand(s), getCommand(s), swapCommand(s), deleteCommand(s),
		renewCommand(s), commitCommand(s), keysCommand(s), infoCommand(s), watchCommand(s), emptyCommand(s),
		tieCommand(s, "pid", request.PIDCall, "print the process that a key is tied to"),
		tieCommand(s, "node", request.NodeCall, "print the node that a key is tied to"),
		entityCommand(s), membersCommand(s), resizeCommand(s), scrubCommand(s), statusCommand(s), usageCommand(s),
		clusterInfoCommand(s), doctorCommand(s))
}

// newRoot configures c as a root command, with the program's help format, error handling and
// command groups.
func newRoot(c *cobra.Command) *cobra.Command {
	c.SilenceErrors, c.SilenceUsage, c.SuggestionsMinimumDistance = true, true, 2
	c.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: progname.Name}
	c.SetHelpFunc(printHelp)
	c.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return fmt.Errorf("%w: %w", config.ErrUsage, err) })
	c.AddGroup(&cobra.Group{ID: groupText, Title: "Read and write keys:"},
		&cobra.Group{ID: groupTerms, Title: "Write-once keys, and keys and values that are Erlang terms:"},
		&cobra.Group{ID: groupStore, Title: "Other commands for a running cluster:"}, &cobra.Group{ID: groupNodes, Title: "Nodes:"},
		&cobra.Group{ID: groupTry, Title: "Experiment with nodes that this program started:"}, &cobra.Group{ID: groupMore, Title: "More:"})
	c.SetHelpCommandGroupID(groupMore)
	return c
}

const shellHelp = `Each line is a command for this cluster, as on the command line but without paxoskv:

  kv set app/mode fast
  kv get app/mode
  kv set app/config '{"workers": 4}'
  kv list --prefix app/ --values

"help kv" lists the commands for text keys. The other commands take Erlang terms, which need no quotes here, as in
put leader {node,1}.`

// greetingHint follows the first line of an interactive shell.
const greetingHint = `try "kv set app/mode fast", then "kv get app/mode"; "help" lists the commands`

// shellCommands returns the command tree of a shell. It is rebuilt for each line, because commands
// retain their flag values.
func (s *session) shellCommands() *cobra.Command {
	root := newRoot(&cobra.Command{Use: progname.Name, Long: shellHelp})
	root.CompletionOptions.DisableDefaultCmd = true
	root.AddCommand(s.commands()...)
	root.AddCommand(&cobra.Command{Use: "exit", Short: "exit the shell and stop its nodes", GroupID: groupMore, Args: checkArgs,
		RunE: func(*cobra.Command, []string) error { return s.exit() }})
	if s.local != nil {
		root.AddCommand(s.local.commands(s)...)
	}
	root.InitDefaultHelpCmd()
	return root
}

func (s *session) exit() error {
	if s.local != nil && s.local.at != 0 {
		return nodeOutcome(s.local.Do(s.local.at, (*local.Node).Stop))
	}
	return shell.ErrEnd
}

// run executes one line of a shell. It prints one term for a script, and the program's usual output
// at a terminal.
func (s *session) run(ctx context.Context, line string, out io.Writer) error {
	var help bytes.Buffer
	s.out = out
	if s.reply != nil {
		s.reply = &scriptReply{}
		err := s.runCommand(ctx, line, &help)
		return s.reply.write(out, help.String(), err)
	}
	err := s.runCommand(ctx, line, out)
	if text, _ := describeError(err); text != "" && !errors.Is(err, shell.ErrEnd) {
		fmt.Fprintln(out, strings.TrimPrefix(text, config.ErrUsage.Error()+": "))
	}
	return err
}

// runCommand parses and executes one line. It converts a panic to an error, because the process may
// be a node that serves other clients.
func (s *session) runCommand(ctx context.Context, line string, help io.Writer) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the command panicked: %v", p)
		}
	}()
	if len(line) > shell.MaxLine {
		return fmt.Errorf("%w: the line is longer than %d bytes", config.ErrUsage, shell.MaxLine)
	}
	if s.local != nil {
		if line, err = s.local.parseAt(line); err != nil {
			return err
		} else if strings.TrimSpace(line) == "" {
			return fmt.Errorf("%w: COMMAND is missing; expected: at N COMMAND", config.ErrUsage)
		}
	}
	root := s.shellCommands()
	root.SetErr(s.errs)
	args, err := parseLine(root, line)
	if err != nil {
		return err
	}
	root.SetArgs(args)
	root.SetOut(help)
	return root.ExecuteContext(ctx)
}

// connect returns the session's client, and starts it if necessary.
func (s *session) connect(ctx context.Context, timeout time.Duration) (*client.Client, error) {
	if s.client != nil {
		return s.client, nil
	}
	o, err := clientOptions(s.cfg, timeout)
	if err == nil {
		s.client, err = client.Start(ctx, o)
	}
	return s.client, err
}

// clientOptions returns the client options that correspond to the connection flags.
func clientOptions(cfg *config.Config, timeout time.Duration) (client.Options, error) {
	files, err := loadTLS(cfg.TLS)
	return client.Options{Host: cfg.Host, Cookie: cfg.Cookie, FormerCookies: cfg.FormerCookies, TLS: files, Patience: timeout}, err
}

// disconnect stops the session's client, unless it belongs to the node that runs the shell.
func (s *session) disconnect() {
	if s.client != nil && !s.embedded {
		s.client.Stop()
		s.client = nil
	}
}
