package agent

import (
	"context"
	"errors"
	"slices"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/batching"
)

// sentinels are the errors that both sides of the pipe identify by name.
var sentinels = map[string]error{
	"ErrNoQuorum":       paxoskv.ErrNoQuorum,
	"ErrNotFound":       paxoskv.ErrNotFound,
	"ErrInvalidValue":   paxoskv.ErrInvalidValue,
	"ErrIndeterminate":  paxoskv.ErrIndeterminate,
	"ErrBadTerm":        paxoskv.ErrBadTerm,
	"ErrUnknownBucket":  paxoskv.ErrUnknownBucket,
	"ErrClosed":         paxoskv.ErrClosed,
	"ErrBusy":           paxoskv.ErrBusy,
	"ErrRefused":        paxoskv.ErrRefused,
	"ErrDamaged":        paxoskv.ErrDamaged,
	"ErrFull":           paxoskv.ErrFull,
	"ErrTooLarge":       paxoskv.ErrTooLarge,
	"ErrChanged":        paxoskv.ErrChanged,
	"ErrErased":         paxoskv.ErrErased,
	"ErrUnavailable":    entity.ErrUnavailable,
	"ErrStartFailed":    entity.ErrStartFailed,
	"ErrAlreadyStarted": status.ErrAlreadyStarted,
	"ErrUndone":         batching.ErrUndone,
	"DeadlineExceeded":  context.DeadlineExceeded,
	"Canceled":          context.Canceled,
}

// Error is a node's error in serializable form. errors.Is matches the same sentinels as for the
// original.
type Error struct {
	Text  string
	Names []string
}

func (e *Error) Error() string { return e.Text }

// Is reports whether the original error wrapped target, which must be one of the sentinels.
func (e *Error) Is(target error) bool {
	for _, name := range e.Names {
		if sentinels[name] == target {
			return true
		}
	}
	return false
}

// toError converts an error to its serializable form. It returns nil for nil.
func toError(err error) *Error {
	if err == nil {
		return nil
	}
	e := &Error{Text: err.Error()}
	for name, sentinel := range sentinels {
		if errors.Is(err, sentinel) {
			e.Names = append(e.Names, name)
		}
	}
	slices.Sort(e.Names)
	return e
}
