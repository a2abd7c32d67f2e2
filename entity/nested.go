package entity

import "context"

// This file distinguishes the errors that a handler declares from those of its own requests.

// requestError is an error of a Method that describes that request alone, so a handler that returns
// it has failed. These are the errors that every Type can return. In the handler of a message they
// include rejections, because the message would end although its receiver has not declined it.
type requestError struct{ error }

func (e requestError) Unwrap() error { return e.error }

// ownError returns the first Error in the tree of err that is not part of a requestError.
func ownError(err error) (own Error, isFound bool) {
	if converter, ok := err.(interface{ As(any) bool }); ok && converter.As(&own) {
		return own, true
	}
	switch e := err.(type) {
	case Error:
		return e, true
	case requestError:
	case interface{ Unwrap() error }:
		return ownError(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, wrapped := range e.Unwrap() {
			if own, isFound = ownError(wrapped); isFound {
				return own, true
			}
		}
	}
	return "", false
}

// messageKey marks the context of a message's handler.
type messageKey struct{}

func withinMessage(ctx context.Context) context.Context {
	return context.WithValue(ctx, messageKey{}, true)
}

// isInMessage reports whether the handler of a message sends a request. It may pass its Context as
// only one of the two arguments.
func isInMessage(ctx context.Context, on Local) bool {
	c, isHandler := on.(*Context)
	return ctx.Value(messageKey{}) != nil || isHandler && c.Value(messageKey{}) != nil
}
