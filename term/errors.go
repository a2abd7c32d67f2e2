package term

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

var (
	// ErrMisfit is returned by DecodeInto for a term that does not fit the Go value.
	ErrMisfit = errors.New("term: the term does not fit the Go value")
	// ErrBadTerm reports that a Go value cannot be encoded as an Erlang term. The message names the
	// Go type and the path to the value. Every error of Encode and Key wraps it.
	ErrBadTerm = errors.New("term: Go value has no Erlang form")

	// ErrBadETF reports that the input is not exactly one well-formed term in the external term
	// format. Every error of Decode, KeyOfETF and Valid wraps it.
	ErrBadETF = errors.New("term: malformed external term")

	// ErrSyntax reports that a text is not an Erlang term. Every error of Parse and ParsePrefix
	// wraps it, and is a *SyntaxError with the position.
	ErrSyntax = errors.New("term: syntax error")

	// ErrTooDeep reports that a term nests deeper than MaxDepth.
	ErrTooDeep = errors.New("term: nested too deeply")

	// ErrDuplicateKey reports that a map has two keys that are =:= equal.
	ErrDuplicateKey = errors.New("term: duplicate map key")

	// ErrTooLarge reports that a compressed term inflates to more than MaxInflated, or that a list
	// or tuple has more elements than the caller of Open allows.
	ErrTooLarge = errors.New("term: too large")

	// ErrLocalExt reports that a term contains a LOCAL_EXT, which only the node that encoded it can
	// decode.
	ErrLocalExt = errors.New("term: LOCAL_EXT can be read only by its own node")

	// ErrNativeRecord reports that a term contains a native record, which OTP 29 introduced and
	// other nodes cannot decode.
	ErrNativeRecord = errors.New("term: native records are not supported")

	// ErrAtomCache reports that a term refers to a connection's atom cache or starts with a
	// distribution header, so its atoms are not in the term itself.
	ErrAtomCache = errors.New("term: atom cache references have no meaning here")
)

// badETF builds an error that is ErrBadETF and, if cause is not nil, also cause.
func badETF(cause error, format string, args ...any) error {
	if cause == nil {
		return fmt.Errorf("%w: "+format, append([]any{ErrBadETF}, args...)...)
	}
	return fmt.Errorf("%w: %w: "+format, append([]any{ErrBadETF, cause}, args...)...)
}

// refusedETF is the error for a term that is valid in Erlang but unsupported here. It wraps
// ErrBadETF, but its message does not call the term malformed.
type refusedETF struct {
	cause error
	what  string
}

func refuseETF(cause error, format string, args ...any) error {
	return &refusedETF{cause: cause, what: fmt.Sprintf(format, args...)}
}

func (e *refusedETF) Error() string   { return e.cause.Error() + ": " + e.what }
func (e *refusedETF) Unwrap() []error { return []error{ErrBadETF, e.cause} }

// termError is an ErrBadTerm with the path to the offending value. The path is stored innermost
// first, because steps are added as the recursion unwinds.
type termError struct {
	cause  error
	goType string
	why    string
	path   []string
}

// maxPathShown is the maximum number of path steps in an error message.
const maxPathShown = 16

func (e *termError) Error() string {
	at := ""
	if len(e.path) > 0 {
		steps := slices.Clone(e.path)
		slices.Reverse(steps)
		if len(steps) > maxPathShown {
			steps = append(steps[:maxPathShown], "...")
		}
		at = " at " + strings.Join(steps, "")
	}
	return fmt.Sprintf("%v: %s%s: %s", ErrBadTerm, e.goType, at, e.why)
}

func (e *termError) Unwrap() []error {
	if e.cause == nil {
		return []error{ErrBadTerm}
	}
	return []error{ErrBadTerm, e.cause}
}

// refuse returns an ErrBadTerm for v with the given reason.
func refuse(v any, why string) error {
	return &termError{goType: fmt.Sprintf("%T", v), why: why}
}

// refuseCause returns an ErrBadTerm for v that also wraps cause.
func refuseCause(v any, cause error) error {
	return &termError{goType: fmt.Sprintf("%T", v), why: cause.Error(), cause: cause}
}

// within prepends one step to the path of an error from a nested value.
func within(err error, format string, args ...any) error {
	var e *termError
	if errors.As(err, &e) {
		e.path = append(e.path, fmt.Sprintf(format, args...))
	}
	return err
}
