package entity

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the requests and replies of typed entities.

// Error is an error of a handler that its caller can test for, on any node. Erlang and Elixir get
// {error, Atom}, so declare each one as a constant: they never free an atom. The text of an error
// that wraps it is not sent.
type Error etf.Atom

func (e Error) Error() string { return string(e) }

// Is lets paxoskv.HTTPStatus recognize the errors that handlers declare.
func (e Error) Is(target error) bool {
	return target == status.ErrRejected && e != ErrFailed && e != ErrUnknownRequest && e != ErrBadRequest
}

// The errors that every [Type] can return. Test for them with errors.Is. Like any [Error], they
// mean that the entity's state and alarm are unchanged.
const (
	// ErrFailed: the handler has panicked, has returned an error that is no [Error], or has left a
	// state or an alarm that cannot be saved. The error has only the text of the cause, so that it
	// never matches paxoskv.ErrIndeterminate or paxoskv.ErrBusy from a request of the handler. A
	// refused alarm may also match [ErrOldHosts].
	ErrFailed Error = "failed"
	// ErrUnknownRequest: the entity's host has no handler with that name, as during a deploy.
	ErrUnknownRequest Error = "unknown_request"
	// ErrBadRequest: the argument does not fit the handler's type. The error has the cause, such as
	// the name of an unknown key.
	ErrBadRequest Error = "bad_request"

	// errOldHosts is the reason for ErrOldHosts.
	errOldHosts Error = "old_hosts"
)

// The first elements of replies.
const okTag, errorTag = etf.Atom("ok"), etf.Atom("error")

// misfitError is the ErrBadRequest for an argument that does not fit. Its text is sent.
type misfitError string

func (e misfitError) Error() string { return string(e) }

// castError makes the refusal of a cast match the error that a call would get.
func castError(err error) error {
	switch {
	case errors.Is(err, hosting.ErrUnknownRequest):
		return requestError{fmt.Errorf("%w: %w", ErrUnknownRequest, err)}
	case errors.Is(err, hosting.ErrBadRequest):
		return requestError{fmt.Errorf("%w: %w", ErrBadRequest, err)}
	}
	return err
}

var encodedNil, _ = term.Encode(etf.Atom("nil"))

// splitTagged parses {Name, Argument}, or Name for {Name, nil}. Any other term has the name "".
func splitTagged(t term.Raw) (_ etf.Atom, argument term.Raw) {
	name, arity, rest := termfmt.LeadingAtom(t[1:])
	if name == nil { // it may be compressed
		if canonical, err := term.Key(t); err == nil {
			name, arity, rest = termfmt.LeadingAtom(canonical[1:])
		}
	}
	switch arity {
	case 0:
		return etf.Atom(name), encodedNil
	case 2:
		return etf.Atom(name), slices.Concat(t[:1], rest)
	}
	return "", nil
}

// okReply returns the reply with the value of a handler.
func okReply(value any) (term.Raw, error) {
	reply, err := term.Encode(etf.Tuple{okTag, statemerge.Elixir.Wrap(value)})
	if err != nil {
		return nil, fmt.Errorf("cannot encode the reply: %w", err)
	}
	return reply, nil
}

// errorReply returns the reply with the error of a handler.
func errorReply(err error) term.Raw {
	reply, _ := term.Encode(etf.Tuple{errorTag, reasonOf(err)}) // its atoms are valid
	return reply
}

func reasonOf(err error) etf.Term {
	if cause, isMisfit := err.(misfitError); isMisfit {
		return etf.Tuple{etf.Atom(ErrBadRequest), []byte(cause)}
	}
	switch reason, isOwn := ownError(err); {
	case isOwn && reason != ErrFailed && termfmt.AtomFault(string(reason)) == "":
		return etf.Atom(reason)
	case errors.Is(err, ErrOldHosts):
		return etf.Atom(errOldHosts)
	}
	// Unlike err.Error, fmt does not panic for a nil pointer.
	return etf.Tuple{etf.Atom(ErrFailed), fmt.Append(nil, err)}
}

// parseReply decodes the result into the variable that v points to, or returns the error. For an
// entity that Erlang or Elixir hosts, it also accepts ok for {ok, nil}, and any reason.
func parseReply(reply term.Raw, v any) error {
	if term.Valid(reply) != nil {
		return hosting.DecodeReply(reply, new(any)) // for its error
	}
	switch tag, value := splitTagged(reply); tag {
	case okTag:
		return statemerge.Elixir.Decode(value, v)
	case errorTag:
		return parseReason(value)
	}
	return fmt.Errorf("%w: the reply %.100s is neither {ok, Result} nor {error, Reason}", term.ErrMisfit, term.Format(reply))
}

func parseReason(encoded term.Raw) error {
	reason, _ := term.Decode(encoded) // the reply is valid
	name, isAtom := reason.(etf.Atom)
	switch e := Error(name); {
	case e == errOldHosts:
		return requestError{fmt.Errorf("%w: %w", ErrFailed, ErrOldHosts)}
	case e == ErrUnknownRequest, e == ErrBadRequest:
		return requestError{e}
	case isAtom:
		return e
	}
	tag, encodedDetail := splitTagged(encoded)
	detail, _ := term.Decode(encodedDetail) // nil if there is none
	text, isText := term.UTF8Text(detail)
	if e := Error(tag); isText && (e == ErrFailed || e == ErrBadRequest) {
		return requestError{fmt.Errorf("%w: %s", e, text)}
	}
	return requestError{fmt.Errorf("%w: %s", ErrFailed, term.Format(reason))}
}
