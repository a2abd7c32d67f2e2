package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/termfmt"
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

// A keyPrefix selects keys. Its zero value selects all.
type keyPrefix struct {
	term   any
	begins func(key string) bool
}

// prefixAdvice follows the message that a prefix matches no key.
const prefixAdvice = `check --bucket, and the type of the prefix: the keys of HTTP and "./node kv" are binaries, such as '<<"app/">>'`

// parse returns the prefix that the flag names.
func (f *prefixFlag) parse(s *session) (keyPrefix, error) {
	if !f.command.Flags().Changed("prefix") {
		return keyPrefix{}, nil
	}
	terms, err := s.parseTerms([]string{f.text})
	if err != nil {
		return keyPrefix{}, err
	}
	canonical, err := term.Key(terms[0])
	if err != nil {
		return keyPrefix{}, err
	}
	if !termfmt.IsSequence(canonical) {
		return keyPrefix{}, fmt.Errorf("%w: --prefix %s would match only itself, because it is no binary, string, tuple or list: %s",
			config.ErrUsage, shorten(f.text), s.textAdvice(f.text))
	}
	begins, err := term.Prefix(terms[0])
	return keyPrefix{terms[0], begins}, err
}

// selects reports whether a key has the prefix. The command checks every key, because older nodes
// cannot filter.
func (p keyPrefix) selects(key any) bool {
	if p.begins == nil {
		return true
	}
	canonical, err := term.Key(key)
	return err == nil && p.begins(string(canonical))
}

// listPrefix is List for the keys with a prefix.
func (a *remoteCommand) listPrefix(ctx context.Context, prefix keyPrefix, withValues bool, yield func([]request.Entry) error, extensions ...request.Option) error {
	if prefix.term != nil {
		extensions = append(slices.Clip(extensions), request.OptPrefix(prefix.term))
	}
	return a.List(ctx, withValues, func(page []request.Entry) error {
		return yield(slices.DeleteFunc(page, func(e request.Entry) bool { return !prefix.selects(e.Key) }))
	}, extensions...)
}
