package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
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

// prefixAdvice follows the message that a prefix matches no key.
var prefixAdvice = `check --bucket, and the type of the prefix: the keys of HTTP and "` + progname.Name + ` kv" are binaries, such as '<<"app/">>'`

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
