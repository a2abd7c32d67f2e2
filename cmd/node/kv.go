package main

import (
	"context"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

const kvHelp = `Reads and writes text keys, whose values are plain bytes. Nothing is parsed. They are the keys of /v1/kv in HTTP, of
strings in Elixir, and of Store.Text in Go. For keys and values that are Erlang terms, see "paxoskv put --help".

  paxoskv kv set app/config '{"workers": 4}'
  paxoskv kv get app/config
  paxoskv kv list --prefix app/

The help of each command lists its exit statuses.`

func kvCommand(s *session) *cobra.Command {
	c := &cobra.Command{Use: "kv COMMAND", Short: "set, get, list, delete, commit or watch text keys", Long: kvHelp, GroupID: groupText,
		RunE: func(*cobra.Command, []string) error {
			return fmt.Errorf("%w: expected one of the commands set, get, list, delete, commit and watch", config.ErrUsage)
		}}
	c.AddCommand(kvGetCommand(s), kvSetCommand(s), kvDeleteCommand(s), kvCommitCommand(s), kvListCommand(s), kvWatchCommand(s))
	return c
}

// textCommand is keyCommand for a command below kv, which has only one output format.
func textCommand(a *remoteCommand, use, short, long string, do func(context.Context, []string) error) *cobra.Command {
	c := clusterCommand(a, use, short, long, do)
	c.GroupID, c.Flags().Lookup("output").Hidden = "", true
	c.PreRunE = func(*cobra.Command, []string) error {
		if a.print.format != "term" {
			return fmt.Errorf("%w: kv prints only plain text; omit --output, or use /v1/kv of HTTP for JSON", config.ErrUsage)
		}
		return nil
	}
	a.addBucketFlag(c)
	return c
}

// textKey returns the key or prefix that an argument names.
func textKey(text string) ([]byte, error) {
	if text == "" || !utf8.ValidString(text) {
		return nil, fmt.Errorf("%w: a key or prefix must be UTF-8 and not empty, got %.80q", config.ErrUsage, text)
	}
	return []byte(text), nil
}

const kvGetHelp = `
Prints the value of KEY as it is, without a final newline. The shell of a node adds the newline, and quotes the value as
a Go string if it has control characters, is not UTF-8 or starts with ".`

func kvGetCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term")
	var stale bool
	c := textCommand(a, "get KEY", "print the bytes of a value", kvGetHelp,
		func(ctx context.Context, args []string) error {
			key, err := textKey(args[0])
			if err != nil {
				return err
			}
			e, err := a.getWithTies(ctx, key, true, stale, []request.Option{request.OptRev})
			if err != nil {
				return a.explainNotFound(ctx, key, err)
			}
			value, err := textValue(key, e)
			if err != nil {
				return err
			}
			if s.shell {
				return s.printFields(s.out, value)
			}
			_, err = s.out.Write(value)
			return err
		})
	c.SuggestFor = []string{"read", "show", "cat"}
	c.Flags().BoolVar(&stale, "stale", false, "read the node's cache, even without a quorum")
	a.addNoQuorumFlag(c)
	return c
}

// textValue returns the bytes of a binary, or the text of a value that identifies a holder.
func textValue(key []byte, e request.Entry) ([]byte, error) {
	if value, isBinary := e.Value.([]byte); isBinary {
		return value, nil
	}
	if len(e.Tied.PIDs) == 0 && len(e.Tied.Nodes) == 0 {
		return nil, fmt.Errorf("the value is not text, but an Erlang term of another type; read it with %s get '%s'", progname.Name, term.FormatStrict(key))
	}
	encoded, err := term.Encode(e.Value)
	return []byte(bucket.HolderText(encoded)), err
}

const kvSetHelp = `
Stores VALUE under KEY, and replaces any earlier value. If VALUE is -, it is read from standard input. A new key is
mutable. A key that has a deadline can be set only with --ttl, and one that has a holder not at all. Write -- before a KEY or
VALUE that starts with -.`

func kvSetCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term")
	var ttl time.Duration
	var isPermanent bool
	c := textCommand(a, "set KEY VALUE", "create a key, or replace its value", kvSetHelp, func(ctx context.Context, args []string) error {
		key, err := textKey(args[0])
		if err != nil {
			return err
		}
		if isPermanent {
			return s.confirm(a.setPermanent(ctx, key, []byte(args[1])))
		}
		options := []request.Option{request.OptText}
		if ttl > 0 {
			options = append(options, request.OptDeadline(bucket.After(ttl)))
		}
		return s.confirm(explainSet(a.Set(ctx, key, []byte(args[1]), options...)))
	})
	c.SuggestFor = []string{"set", "write", "update"}
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if isPermanent && ttl > 0 {
			return fmt.Errorf("%w: give either --ttl or --permanent", config.ErrUsage)
		}
		if args[1] == "-" { // read it before the timeout starts
			args[1], err = s.readValue(c)
			if err != nil {
				return err
			}
		}
		return run(c, args)
	}
	c.Flags().Func("ttl", "erase the key after this `TIME`, such as 10s", func(text string) (err error) {
		ttl, err = typed.Duration(typed.Value(text))
		return err
	})
	c.Flags().BoolVar(&isPermanent, "permanent", false, "create a key that can never change")
	a.addNoQuorumFlag(c)
	return c
}

// setPermanent succeeds if the key is now permanent and has the value.
func (a *remoteCommand) setPermanent(ctx context.Context, key, value []byte) error {
	e, err := a.Put(ctx, key, value, request.OptRev, request.OptTies)
	if err == nil && (slices.ContainsFunc(e.Ties, request.Option.IsTie) || !remote.SameTerm(value, e.Value)) {
		return outcome{status: statusTaken, reason: "taken",
			text: "the key already has another value, or is not permanent, so nothing was changed"}
	}
	return err
}

// explainSet adds the next step to the errors that only a change without a rev has.
func explainSet(err error) error {
	switch request.ReasonOf(err) {
	case "locked":
		return outcome{status: statusTaken, reason: "locked",
			text: "the key has a holder or a deadline, so nothing was changed; give --ttl for a key with a deadline, or delete the key first"}
	case "indeterminate":
		return indeterminate("the outcome is unknown: the change may have taken effect, or may still" + repeatAdvice)
	}
	return err
}
