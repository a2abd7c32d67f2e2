package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

const getHelp = `
Prints the value of KEY. Keys and values are Erlang terms; "paxoskv kv get" reads a text key.
The formats json and table also have the rev and, unless
the key is permanent, its ties and since: the first rev of the tenure, which begins with the fencing token.`

func getCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term", "key", "value", "rev", "stale")
	var stale, asText bool
	options := []request.Option{request.OptRev}
	c := keyCommand(a, "get KEY", "print the value of a key", getHelp,
		func(ctx context.Context, args []string) error {
			key, err := s.parseTerms(args)
			if err != nil {
				return err
			}
			e, err := a.getWithTies(ctx, key[0], a.print.format != "term", stale, options)
			if err != nil {
				return a.explainNotFound(ctx, key[0], err)
			}
			if text, ok := textOf(e.Value); ok && asText && s.reply == nil {
				_, err = io.WriteString(s.out, text)
				return err
			}
			cells := []any{termCell{key[0]}, termCell{e.Value}, revCell(e.Rev), stale}
			if since := sinceCell(e); since != nil {
				a.print.columns, cells = append(a.print.columns, "ties", "since"), append(cells, tiesOf(e), since)
			}
			return a.print.printOne(e.Value, cells...)
		})
	c.SuggestFor = []string{"read", "show", "cat"}
	c.Flags().BoolVar(&stale, "stale", false, "read the node's cache, even without a quorum")
	c.Flags().BoolVar(&asText, "text", false, "print an atom, string or binary as raw text")
	c.Flags().Func("default", "print `VALUE` if the key has no value", func(text string) error {
		v, err := term.ParseStrict(text)
		options = append(options, request.OptDefault(v))
		return err
	})
	a.addNoQuorumFlag(c)
	return c
}

// getWithTies reads an entry, with its ties if they are wanted and the node's version sends them.
// stale allows a read from the node's cache, which the reply of a script then reports.
func (a *remoteCommand) getWithTies(ctx context.Context, key any, wanted, stale bool, options []request.Option) (request.Entry, error) {
	reply := a.session.reply
	if stale {
		options = append(options, request.OptStale)
	}
	if stale && reply != nil {
		options = append(options, request.OptMarked)
	}
	e, err := new(remote.Fallback).Try(func(extended bool) (request.Entry, error) {
		if extended && wanted {
			return a.Get(ctx, request.GetCall(key), append(options, request.OptTies)...)
		}
		return a.Get(ctx, request.GetCall(key), options...)
	})
	if reply != nil {
		reply.stale = e.Stale
	}
	return e, err
}

// textOf returns the text of an atom or a string in UTF-8, and the bytes of a binary or of a Go
// string that is not text. It returns false for any other term.
func textOf(v any) (string, bool) {
	if text, ok := term.UTF8Text(v); ok {
		return text, true
	}
	if b, ok := v.([]byte); ok {
		return string(b), true
	}
	bytes, ok := v.(string)
	return bytes, ok
}

// explainNotFound is notFoundWithHint for the error of a request that needs an entry. Other errors,
// and the replies of a script, stay unchanged.
func (a *remoteCommand) explainNotFound(ctx context.Context, key any, err error) error {
	if request.ReasonOf(err) != "not_found" || a.session.reply != nil {
		return err
	}
	return a.notFoundWithHint(ctx, key)
}

// notFoundWithHint returns the not_found error for key. An atom, a string and a binary with the
// same text are different keys, so if one of the other forms has a value, the message names it.
func (a *remoteCommand) notFoundWithHint(ctx context.Context, key any) error {
	missing := outcomes["not_found"]
	for _, other := range otherForms(key) {
		if _, err := a.Get(ctx, request.GetCall(other.key)); err == nil {
			missing.text = fmt.Sprintf("not found: the key %s has no value, but %s has one", term.FormatStrict(key), other)
			break
		}
	}
	return missing
}

// tieCommand returns the command pid or node, which prints the process or node that a key is tied
// to.
func tieCommand(s *session, what string, newCall func(key any) request.Call, short string) *cobra.Command {
	a := s.newRemoteCommand("term", "key", what)
	c := keyCommand(a, what+" KEY", short, "Prints the "+what+" that KEY is tied to.", func(ctx context.Context, args []string) error {
		key, err := s.parseTerms(args)
		if err != nil {
			return err
		}
		tied, err := a.Get(ctx, newCall(key[0]))
		if request.ReasonOf(err) == "not_found" { // the key may exist without such a tie
			_, absent := a.Get(ctx, request.GetCall(key[0]))
			if request.ReasonOf(absent) == "not_found" {
				err = a.explainNotFound(ctx, key[0], err)
			}
		}
		if err != nil {
			return err
		}
		return a.print.printOne(tied.Value, termCell{key[0]}, termCell{tied.Value})
	})
	a.addNoQuorumFlag(c)
	return c
}
