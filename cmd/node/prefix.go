package main

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// prefixFlag is the flag --prefix.
type prefixFlag struct {
	command *cobra.Command
	text    string
}

func (f *prefixFlag) addTo(c *cobra.Command) {
	f.command = c
	c.Flags().StringVar(&f.text, "prefix", "", `only the keys that begin with this term, such as '<<"app/">>' for text keys, or '{worker}'`)
}

// parse returns the prefix that the flag names.
func (f *prefixFlag) parse(s *session) (remote.Prefix, error) {
	if !f.command.Flags().Changed("prefix") {
		return remote.Prefix{}, nil
	}
	terms, err := s.parseTerms([]string{f.text})
	if err != nil {
		return remote.Prefix{}, err
	}
	canonical, err := term.Key(terms[0])
	if err != nil {
		return remote.Prefix{}, err
	}
	if !termfmt.IsSequence(canonical) {
		return remote.Prefix{}, fmt.Errorf("%w: --prefix %s would match only itself, because it is no binary, string, tuple or list: %s",
			config.ErrUsage, shorten(f.text), s.textAdvice(f.text))
	}
	return remote.NewPrefix(terms[0])
}

// otherNotations returns the prefixes that a user may mean by prefix, which may be nil: its text as
// another type or without a wildcard, or the tuple with one element as another type.
func otherNotations(prefix any) (others []any) {
	if tuple, isTuple := prefix.(etf.Tuple); isTuple {
		for i, element := range tuple {
			for _, form := range otherForms(element) {
				other := slices.Clone(tuple)
				other[i] = form.key
				others = append(others, other)
			}
		}
		return others
	}
	for _, form := range otherForms(prefix) {
		if _, isAtom := form.key.(etf.Atom); !isAtom { // an atom is no prefix
			others = append(others, form.key)
		}
	}
	if text, isBinary := prefix.([]byte); isBinary && len(text) > 1 && bytes.HasSuffix(text, []byte("*")) {
		others = append(others, text[:len(text)-1])
	}
	return others
}

// otherNotationsOfText is otherNotations for the commands below kv, whose user may also have
// written a term.
func otherNotationsOfText(prefix []byte) []any {
	others := otherNotations(prefix)
	parsed, err := term.ParseStrict(string(prefix))
	if err != nil {
		return others
	}
	if canonical, err := term.Key(parsed); err == nil && termfmt.IsSequence(canonical) {
		others = append(append(others, parsed), otherNotations(parsed)...)
	}
	return others
}
