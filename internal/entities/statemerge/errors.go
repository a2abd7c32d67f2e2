package statemerge

import (
	"fmt"

	"github.com/paxoskv/paxoskv/term"
)

// refusal matches an error of package term, but omits its text. The field's name thus fits into the
// short cause that a failed message or alarm records.
type refusal struct {
	text  string
	class error
}

func (r *refusal) Error() string { return r.text }
func (r *refusal) Unwrap() error { return r.class }

// misfitf returns the error of a load that has no place for a stored value.
func misfitf(format string, args ...any) error {
	return &refusal{fmt.Sprintf(format, args...), term.ErrMisfit}
}

// lossf returns the error of a save that would lose a stored value.
func lossf(format string, args ...any) error {
	return &refusal{fmt.Sprintf(format, args...), term.ErrBadTerm}
}
