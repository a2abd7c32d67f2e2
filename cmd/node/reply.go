package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// scriptReply collects the result of one line of a shell script. It is printed as one line:
// {ok,Value}, {stale,Value}, ok or {error,Reason}.
type scriptReply struct {
	rows  etf.List
	list  bool // Value is the list of all rows, even if there is only one.
	stale bool
	plain bool // The rows were already printed in the format that the line selected.
}

// replyError is an error that has been printed as a reply. Its message is the text of that reply.
type replyError struct {
	error
	text string
}

func (r replyError) Error() string { return r.text }
func (r replyError) Unwrap() error { return r.error }

// write prints the reply for a command that returned err. help is the output of a help command, if
// any.
func (r *scriptReply) write(out io.Writer, help string, err error) error {
	var v any = etf.Atom("ok")
	failed := err != nil && err != exit(statusTaken) && !errors.Is(err, shell.ErrEnd)
	tag := etf.Atom("ok")
	if r.stale {
		tag = "stale"
	}
	switch {
	case failed && err == exit(statusNotNew):
		v = etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("not_new"), r.rows[0]}}
	case request.ReasonOf(err) == "changed" && len(r.rows) == 1:
		v = etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("changed"), r.rows[0]}}
	case failed:
		v = etf.Tuple{etf.Atom("error"), errorReason(explain(err))}
	case r.plain:
		return nil
	case r.list:
		v = etf.Tuple{tag, append(etf.List{}, r.rows...)}
	case len(r.rows) == 1 && r.rows[0] != etf.Atom("ok"):
		v = etf.Tuple{tag, r.rows[0]}
	case len(r.rows) == 0 && help != "":
		v = etf.Tuple{tag, charlist(help)}
	}
	text := status.OneLine(term.FormatStrict(v))
	fmt.Fprintln(out, text)
	switch {
	case failed:
		return replyError{err, text}
	case err == exit(statusTaken):
		return replyError{err, "the key has another value: " + text}
	}
	return err
}

// errorReason returns the Reason of {error,Reason} for err.
func errorReason(err error) any {
	var o outcome
	why := strings.TrimPrefix(err.Error(), config.ErrUsage.Error()+": ")
	switch {
	case errors.As(err, &o) && o.detailed:
		return etf.Tuple{o.reason, charlist(strings.TrimPrefix(o.text, string(o.reason)+": "))}
	case errors.As(err, &o) && o.reason != "":
		return o.reason
	case errors.Is(err, config.ErrUsage):
		return etf.Tuple{etf.Atom("bad_command"), charlist(why)}
	case errors.Is(err, context.Canceled):
		return etf.Atom("cancelled")
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, remote.ErrNoReply):
		return etf.Atom("timeout")
	}
	return etf.Tuple{etf.Atom("failed"), charlist(why)}
}

// charlist converts text to an Erlang string of code points. A Go string would be encoded as a list
// of bytes.
func charlist(text string) any {
	return etf.Charlist(strings.ToValidUTF8(strings.TrimSpace(text), "\uFFFD"))
}
