package hosting

import (
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/term"
)

// This file refuses the casts that a typed entity could not handle, before their acknowledgement.

// misfitTag begins the cause {misfit, Text} of a bad_request between hosts.
const misfitTag = etf.Atom("misfit")

// misfitError is an ErrBadRequest with the reason why an argument does not fit its handler.
type misfitError string

func (e misfitError) Error() string { return string(e) }
func (misfitError) Unwrap() error   { return ErrBadRequest }

// CheckCast returns the error with which a host of the code refuses a cast, or nil.
func CheckCast(code *handlerenv.Code, cast term.Raw) error { return refusalOf(code, cast).err() }

// refusalOf returns the reply to a cast that the code could not handle, or the zero outcome.
func refusalOf(code *handlerenv.Code, cast term.Raw) outcome {
	switch err := code.CheckCast(cast); {
	case errors.Is(err, ErrUnknownRequest):
		return outcome{verdict: unknownRequest}
	case err != nil:
		return outcome{verdict: badRequest, text: err.Error()}
	}
	return outcome{}
}

// parseMisfit returns the text in the cause of a bad_request, or "".
func parseMisfit(cause any) string {
	parts := elements(cause, 2)
	if len(parts) != 2 || atom(parts[0]) != misfitTag {
		return ""
	}
	text, _ := as[[]byte](parts[1])
	return string(text)
}
