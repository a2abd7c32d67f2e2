package paxoskv

import (
	"reflect"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// Text returns a handle whose Go strings are binaries, at any depth of keys, values, prefixes and
// names. It shares its keys and locks with Elixir strings, Erlang binaries and the text interface
// of HTTP:
//
//	_, err = kv.Text().Set(ctx, "app/config", `{"workers": 4}`)
//
// Named types of string and []byte, such as json.RawMessage, are binaries too. Arrays, etf.Atom,
// etf.Charlist and term.Raw keep their terms. A key with a named byte type, such as net.IP, also
// finds an entry that has those bytes as a list, which costs up to two more reads for each call:
// see docs/reference/erlang-terms.md#keys-with-named-byte-types. A key with a plain []byte does
// not.
//
// In the entries that it returns, binaries are strings, and lists of bytes stay lists. Pass those
// entries only to a text handle, because "a" is another key without Text. [Store.Config] ignores
// Text.
func (s *Store) Text() *Store {
	v := s.view
	v.text = true
	return s.withView(v)
}

// toTerm returns a key or a value of the caller as the store must encode it.
func (v *view) toTerm(x any) any {
	if v.text {
		return termfmt.Text{Value: x}
	}
	return x
}

// isNamedBytes reports whether value is or points to a byte slice that is a list without Text.
func isNamedBytes(value any) bool {
	switch value.(type) {
	case term.Raw, *term.Raw, etf.Marshaler:
		return false
	}
	return termfmt.IsNamedBytes(reflect.Indirect(reflect.ValueOf(value)))
}

// fromTerm is the inverse of toTerm for a decoded term, which it may change.
func (v *view) fromTerm(decoded any) any {
	if v.text {
		return withStrings(decoded)
	}
	return decoded
}

// convert is fromTerm for the decoded parts of e, apart from its key.
func (v *view) convert(e *Entry) {
	if !v.text {
		return
	}
	e.Value = withStrings(e.Value)
	for i, key := range e.Ties.Keys {
		e.Ties.Keys[i] = withStrings(key)
	}
}

// withStrings replaces the binaries in a decoded term with strings, and its strings with lists. It
// changes the term in place.
func withStrings(decoded any) any {
	switch t := decoded.(type) {
	case []byte:
		return string(t)
	case string:
		list := make(etf.List, len(t))
		for i := range len(t) {
			list[i] = int(t[i])
		}
		return list
	case etf.Tuple:
		elementsWithStrings(t)
	case etf.List:
		elementsWithStrings(t)
	case etf.ListImproper:
		elementsWithStrings(t)
	case term.Map:
		for i := range t {
			t[i].Key, t[i].Value = withStrings(t[i].Key), withStrings(t[i].Value)
		}
	}
	return decoded
}

func elementsWithStrings(elements []etf.Term) {
	for i := range elements {
		elements[i] = withStrings(elements[i])
	}
}
