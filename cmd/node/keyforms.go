package main

import (
	"slices"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// A keyForm is one of the keys that have the same text: an atom, a string or a binary.
type keyForm struct {
	key  any
	what string
}

func (f keyForm) String() string { return term.FormatStrict(f.key) + " (" + f.what + ")" }

// otherForms returns the other keys that have the same text as key. Users mistake them for key.
func otherForms(key any) (others []keyForm) {
	text, ok := term.UTF8Text(key)
	if !ok || text == "" || utf8.RuneCountInString(text) > termfmt.MaxAtomChars {
		return nil
	}
	for _, form := range []keyForm{
		{text, "a charlist, which is how Go strings are encoded"},
		{etf.Charlist(text), "a list of code points, which is how Erlang strings are encoded"},
		{etf.Atom(text), "an atom"},
		{[]byte(text), "a binary, which is how Elixir strings and the keys of " + progname.Name + " kv are encoded"},
	} {
		isSame := func(other keyForm) bool { return remote.SameTerm(form.key, other.key) }
		if !remote.SameTerm(form.key, key) && !slices.ContainsFunc(others, isSame) {
			others = append(others, form)
		}
	}
	return others
}
