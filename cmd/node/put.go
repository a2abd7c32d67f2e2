package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

const putHelp = `
Stores VALUE under KEY unless KEY already has a value, and prints the value that KEY then has. Both are
Erlang terms. The key is permanent unless it is mutable, or tied to a process, a node, another key or a deadline.
If VALUE is -, it is read from standard input. With --text, VALUE is arbitrary text or file content instead of a term.
For an ordinary text key whose value can be replaced, use "paxoskv kv set".

  paxoskv put leader '{node,1}'
  paxoskv put config - --text < config.json
  paxoskv put nightly started --new --until +1h && ./job   # on one host only`

func putCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "key", "value", "rev")
	var w writeFlags
	var isNew bool
	c := keyCommand(a, "put KEY VALUE", "store a value under a key, unless it has one", putHelp,
		func(ctx context.Context, args []string) error {
			key, value, err := w.parse(s, args)
			if err != nil {
				return err
			}
			e, existed, err := a.put(ctx, key, value, isNew, w.options())
			if err != nil {
				return err
			}
			err = a.print.printOne(e.Value, termCell{key}, termCell{e.Value}, revCell(e.Rev))
			if s.shell && s.reply == nil && (isQuotedTerm(key) || isQuotedTerm(value)) {
				fmt.Fprintln(s.out, "note: the quotes make that an atom; this shell needs no quotes around terms")
			}
			switch {
			case err != nil:
			case isNew && existed:
				return s.alreadyHadValue(statusNotNew)
			case !remote.SameTerm(value, e.Value):
				return s.alreadyHadValue(statusTaken)
			case existed && !s.shell:
				notef(s.errs, "the key already had this value, so its entry and its ties are unchanged")
			}
			return err
		})
	c.SuggestFor = []string{"set", "write", "insert", "create"}
	c.Flags().BoolVar(&isNew, "new", false, "succeed only if this put creates the entry")
	w.add(s, c)
	a.addNoQuorumFlag(c)
	return c
}

// put reports whether the key had its entry before. After a retry that may be unknown, which is an
// error only if mustKnow is set.
func (a *remoteCommand) put(ctx context.Context, key, value any, mustKnow bool, ties []request.Option) (e request.Entry, existed bool, err error) {
	if !mustKnow {
		return a.PutOrFind(ctx, key, value, append([]request.Option{request.OptRev}, ties...)...)
	}
	e, err = a.Put(ctx, key, value, append([]request.Option{request.OptCreated}, ties...)...)
	return e, !e.Created, err
}

// alreadyHadValue ends a put that has stored nothing. Its output alone looks like that of a
// successful one.
func (s *session) alreadyHadValue(status int) error {
	if !s.shell {
		notef(s.errs, "the key already had a value, which stays; %[1]s swap and %[1]s kv set replace that of a mutable key", progname.Name)
	}
	return exit(status)
}

// writeFlags are the flags that put and swap share.
type writeFlags struct {
	ties              []request.Option
	isText, isMutable bool
}

// parse parses the arguments KEY and VALUE.
func (w *writeFlags) parse(s *session, args []string) (key, value any, err error) {
	keys, err := s.parseTerms(args[:1])
	if err != nil {
		return nil, nil, err
	} else if w.isText {
		return keys[0], []byte(args[1]), nil
	}
	values, err := s.parseTerms(args[1:])
	if err != nil && !looksLikeText(args[1]) {
		return nil, nil, fmt.Errorf("%w; pass --text to store it as text", err)
	} else if err != nil {
		return nil, nil, err
	}
	return keys[0], values[0], nil
}

// options returns the ties as request options. Mutability is sent as its deadline, which nodes of
// every version accept.
func (w *writeFlags) options() []request.Option {
	if w.isMutable && len(w.ties) == 0 {
		return []request.Option{request.OptUntil(paxos.Forever)}
	}
	return w.ties
}

// add defines the flags on c, and makes it read the VALUE - from standard input.
func (w *writeFlags) add(s *session, c *cobra.Command) {
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if args[1] == "-" { // read it before the timeout starts
			args[1], err = s.readValue(c)
			if err != nil {
				return err
			}
			if !w.isText { // a file with a term may be in UTF-16
				args[1] = string(typed.Text([]byte(args[1])))
			}
		}
		return run(c, args)
	}
	tie := func(option func(any) request.Option, read func(string) (any, error)) func(string) error {
		return func(s string) error {
			v, err := read(s)
			w.ties = append(w.ties, option(v))
			return err
		}
	}
	c.Flags().BoolVar(&w.isText, "text", false, "store VALUE as a binary, without parsing it")
	c.Flags().BoolVar(&w.isMutable, "mutable", false, "allow swap and delete without another tie")
	c.Flags().Func("node", "tie the key to the node `NAME@HOST`", func(text string) error {
		name, err := s.cfg.Node(typed.Value(text))
		w.ties = append(w.ties, request.OptNode(name))
		return err
	})
	c.Flags().Func("key", "tie the key to another `KEY`", tie(request.OptKey, term.ParseStrict))
	c.Flags().Func("pid", "tie the key to the process `PID`, as printed by spawn", tie(request.OptPID, parsePID))
	c.Flags().Func("until", "expire at `TIME`: +60s, +1d, 2026-12-24T08:00Z, or milliseconds since 1970", func(text string) error {
		deadline, err := parseDeadline(text)
		w.ties = append(w.ties, deadline)
		return err
	})
}

// isQuotedTerm reports whether v is an atom whose text is another kind of term, such as '[1]'. The
// user has then probably quoted the term as a POSIX shell would require.
func isQuotedTerm(v etf.Term) bool {
	atom, _ := v.(etf.Atom)
	inner, err := term.Parse(string(atom))
	_, word := inner.(etf.Atom)
	return err == nil && !word
}

// maxInputBytes limits a value that is read from standard input. It exceeds every value limit of a
// node.
const maxInputBytes = 1 << 30

// stdin returns a reader of standard input that fails when ctx is canceled. A direct read from a
// terminal cannot be interrupted.
func stdin(ctx context.Context) io.Reader {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { _ = w.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(w, os.Stdin)
		_ = w.CloseWithError(err)
	}()
	return r
}

// readValue reads the VALUE argument of c from standard input.
func (s *session) readValue(c *cobra.Command) (string, error) {
	if s.shell {
		return "", fmt.Errorf("%w: cannot read the value from standard input, which supplies the commands of this shell; "+
			"type the value, or run %s KEY - outside the shell", config.ErrUsage, c.CommandPath())
	}
	text, err := io.ReadAll(io.LimitReader(stdin(c.Context()), maxInputBytes+1))
	if err == nil && len(text) > maxInputBytes {
		err = fmt.Errorf("the value is too large: standard input exceeds %d bytes", maxInputBytes)
	}
	return string(text), err
}

// addNoQuorumFlag defines --no-quorum.
func (a *remoteCommand) addNoQuorumFlag(c *cobra.Command) {
	c.Flags().Func("no-quorum", "`ACTION` without a quorum: retry until the timeout, or return at once (default retry)", func(what string) error {
		a.FailFast = what == "return"
		if what != "return" && what != "retry" {
			return fmt.Errorf("expected retry or return")
		}
		return nil
	})
}

// parseDeadline parses the value of --until.
func parseDeadline(text string) (request.Option, error) {
	if ttl, isOffset := typed.Offset(text); isOffset {
		return request.OptDeadline(bucket.After(ttl)), nil
	}
	t, err := typed.Time(text, time.Now())
	return request.OptUntil(t.UnixMilli()), err
}

// parsePID parses a process identifier.
func parsePID(text string) (any, error) {
	v, err := term.ParseStrict(text)
	if _, ok := v.(etf.Pid); !ok && err == nil {
		err = fmt.Errorf("%s is not a pid such as #Pid<node1@127.0.0.1.1011.0.83169587>", shorten(text))
	}
	return v, err
}
