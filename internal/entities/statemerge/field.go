package statemerge

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// fieldRef is the key of a field in the structs at a position, or zero.
type fieldRef struct {
	in  *position
	key any
}

func (f fieldRef) exists() bool { return f.in != nil }

// isData reports whether the field exists, and is not the mere tag of an Elixir struct.
func (f fieldRef) isData() bool { return f.exists() && atomName(f.key) != structKey }

// or returns the field that an error names: the first one with data, or else the first one.
func (f fieldRef) or(other fieldRef) fieldRef {
	if !f.exists() || !f.isData() && other.isData() {
		return other
	}
	return f
}

// String returns a path such as Orders[].Note.
func (f fieldRef) String() string {
	name := termfmt.FieldName(f.key)
	if name == "" {
		name = term.Format(f.key)
	}
	steps := []string{fmt.Sprintf(".%.100s", name)}
	for p := f.in; p != nil; p = p.parent {
		steps = append(steps, p.step)
	}
	slices.Reverse(steps)
	return strings.TrimPrefix(strings.Join(steps, ""), ".")
}
