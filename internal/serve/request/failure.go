package request

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// Failure is the reply {error, Reason} or {error, {Reason, Detail}}: the inverse of Error and
// Explained.
type Failure struct {
	Reason etf.Atom
	// Text is the node's explanation, if it has sent one. Detail is any other detail, such as the
	// value of a lock.
	Text   string
	Detail any

	// condition is set for a false condition of a commit. Detail is then its key, even if that is a
	// binary.
	condition *FalseCondition
	// page is set for a page whose key has a lost entry.
	page *LostPage
	// lacksCommits reports that the node has rejected a request about transactions as unknown.
	lacksCommits bool
}

// Failed returns the Failure {error, reason}.
func Failed(reason etf.Atom) error { return &Failure{Reason: reason} }

// ReasonOf returns the reason of the Failure in err, or "".
func ReasonOf(err error) etf.Atom {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f.Reason
	}
	return ""
}

// failureOf converts the decoded Reason of {error, Reason}.
func failureOf(reason any) *Failure {
	var detail any
	if pair, _ := reason.(etf.Tuple); len(pair) == 2 {
		reason, detail = pair[0], pair[1]
	}
	name, isAtom := reason.(etf.Atom)
	if !isAtom {
		return &Failure{Detail: reason}
	}
	if text, ok := detail.([]byte); ok && name != "locked" {
		return &Failure{Reason: name, Text: string(text)}
	}
	return &Failure{Reason: name, Detail: detail}
}

// Term returns the reply.
func (f *Failure) Term() etf.Tuple {
	var reason etf.Term = f.Reason
	switch {
	case f.Reason == "":
		reason = f.Detail
	case f.Text != "":
		reason = etf.Tuple{f.Reason, []byte(f.Text)}
	case f.Detail != nil:
		reason = etf.Tuple{f.Reason, f.Detail}
	}
	return tagged("error", reason)
}

func (f *Failure) Error() string { return f.StoreError().Error() }

// StoreError returns the error that the Go API has for the failure.
func (f *Failure) StoreError() error {
	switch missing := f.missingFeature(); {
	case f.condition != nil:
		return fmt.Errorf("%w: the condition on the key %s is false, so no value was changed", f.condition.Err(), show(f.Detail))
	case missing != "":
		return fmt.Errorf("%w: the version of the node %s", errors.ErrUnsupported, missing)
	case f.Text != "":
		kind := (&Failure{Reason: f.Reason}).StoreError()
		return fmt.Errorf("%w: %s", kind, strings.TrimPrefix(f.Text, kind.Error()+": "))
	case f.Reason == "locked" && f.Detail == nil: // the reply to a set
		return fmt.Errorf("%w: the key has a holder or a deadline that the request does not name; "+
			"give the same ties, or change the entry by its rev", status.ErrLocked)
	case f.Reason == "locked":
		return fmt.Errorf("%w: the key has the value %s", status.ErrLocked, show(f.Detail))
	case f.Reason == "taken":
		return fmt.Errorf("%w: it is registered for %s", status.ErrTaken, show(f.Detail))
	case f.Reason == "bad_request":
		return ErrBadRequest
	}
	for _, r := range reasons {
		if r.atom == f.Reason {
			return r.err
		}
	}
	return fmt.Errorf("%w %s", ErrUnexpectedReply, show(f.Term()))
}
