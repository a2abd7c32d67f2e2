package term

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// This file has the rules by which a termfmt.Argument differs from a termfmt.Elixir.

// argumentError is an ErrMisfit with a short text, because a failing message keeps only the
// beginning of its cause.
type argumentError string

func (e argumentError) Error() string { return string(e) }
func (argumentError) Unwrap() error   { return ErrMisfit }

// checkPresent returns an error if the whole term is nil, and the type of a plan needs a value.
func (c *converter) checkPresent(p *plan) error {
	switch p.goType.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map:
		return nil
	case reflect.Struct:
		if p.goType.NumField() == 0 {
			return nil
		}
	}
	if c.meansZero(wholeTerm, p.goType) {
		return argumentError(fmt.Sprintf("no argument, for a %v", p.goType))
	}
	return nil
}

// checkUnknownKey returns the error for a key for which the struct of a plan has no field, or nil
// for one of Elixir's own keys.
func (c *converter) checkUnknownKey(p *plan, key part) error {
	name := c.nameOf(key)
	if strings.HasPrefix(name, "__") && strings.HasSuffix(name, "__") { // __struct__, Ecto's __meta__
		return nil
	}
	return argumentError(fmt.Sprintf("unknown key %.100s, for a %v", name, p.goType))
}

// repeatedKey returns the error for a key whose field already has a value.
func (c *converter) repeatedKey(p *plan, key part) error {
	return argumentError(fmt.Sprintf("a second key %.100s, for a %v", c.nameOf(key), p.goType))
}

// nameOf returns the text of a key, or else its term in Erlang syntax.
func (c *converter) nameOf(key part) string {
	decoded := c.value(key)
	if name := termfmt.FieldName(decoded); name != "" {
		return name
	}
	return Format(decoded)
}
