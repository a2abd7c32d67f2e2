package main

import (
	"fmt"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/term"
)

// parseTerms parses arguments as Erlang terms.
func (s *session) parseTerms(args []string) (vs etf.List, err error) {
	for _, arg := range args {
		v, err := term.ParseStrict(arg)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", config.ErrUsage, s.explainSyntax(arg, err))
		}
		vs = append(vs, v)
	}
	return vs, nil
}

// explainSyntax returns the error for an argument that term.ParseStrict has rejected with cause.
func (s *session) explainSyntax(arg string, cause error) error {
	_, erlangErr := term.Parse(arg)
	switch isText := looksLikeText(arg); {
	case erlangErr == nil && isText:
		return fmt.Errorf("%s would be changed by Erlang's syntax: %w; %s", quote(arg), cause, s.textAdvice(arg))
	case erlangErr == nil:
		return fmt.Errorf("%s would be changed by Erlang's syntax: %w", quote(arg), cause)
	case isText:
		return fmt.Errorf("%s is not an Erlang term: %s", shorten(arg), s.textAdvice(arg))
	}
	return fmt.Errorf("%s is not an Erlang term: %w", quote(arg), cause)
}

// looksLikeText reports whether arg was probably meant as plain text, such as user:1, rather than
// as a malformed term.
func looksLikeText(arg string) bool {
	v, err := term.Parse(`"` + arg + `"`)
	return err == nil && term.FormatStrict(v) == `"`+arg+`"` && !strings.ContainsAny(arg, "{}[]<>'$#~`")
}

// invocation returns a command as the user must type it.
func (s *session) invocation(command string) string {
	if s.shell {
		return command
	}
	return progname.Name + " " + command
}

// maxAdvisedBytes is the size of the longest text that advice repeats. A shortened text would name
// another key.
const maxAdvisedBytes = 200

// textAdvice returns the two terms that a user may mean by text, which are different keys.
func (s *session) textAdvice(text string) string {
	if len(text) > maxAdvisedBytes || !looksLikeText(text) {
		text = "TEXT"
	}
	return fmt.Sprintf("for text as in %s and HTTP, write %s; for a string, write %s",
		s.invocation("kv"), s.quoted([]byte(text)), s.quoted(text))
}

// quoted returns a term as the user must type it. A POSIX shell strips one pair of quotes.
func (s *session) quoted(v any) string {
	if s.shell {
		return term.FormatStrict(v)
	}
	return "'" + term.FormatStrict(v) + "'"
}
