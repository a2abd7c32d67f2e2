// Package request decodes the gen_server calls of the store into typed requests, and encodes and
// sends the replies. It also has the inverses for clients in Go: a Call builds a request, and a
// Reply reads the result. docs/reference/requests.md describes the requests, options, replies,
// events and errors, and a test fails if it lacks one.
package request

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// ErrBadRequest is wrapped by every error about the form of a request.
var ErrBadRequest = bucket.ErrBadRequest

func bad(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrBadRequest, fmt.Sprintf(format, args...))
}

// DefaultTimeout applies to requests without the option timeout. It expires before the default 5 s
// of gen_server:call/2.
const DefaultTimeout = 4500 * time.Millisecond

// Parse decodes a request to an actor of a bucket. rawReply reports whether the reply may contain
// encoded terms.
func Parse(message any, rawReply bool) (Request, error) {
	t, err := tuple(message)
	if err != nil {
		return nil, err
	}
	name, _ := t[0].(etf.Atom)
	if name == "info" && len(t) == 2 { // the only request whose options may be omitted
		t = etf.Tuple{name, t[1], etf.List{}}
	}
	s := signatureOf(name)
	if s == nil {
		return nil, errUnknownRequest(message)
	}
	p := newParsed(s)
	p.tuple, p.encoding = t, Encoding{Raw: rawReply}
	if len(t) != len(s.args)+2 {
		return nil, p.errMalformed()
	}
	if err := p.readOptions(t[len(t)-1]); err != nil {
		return nil, err
	}
	if len(s.args) > 0 {
		p.Query.Key = t[1]
	}
	return s.parse(p)
}

// errMalformed returns the error for a request whose arguments do not match its signature.
func (p *parsed) errMalformed() error {
	return bad("expected %s, got %s", p.signature, show(p.tuple))
}

// revArgument returns the rev that follows the key.
func (p *parsed) revArgument() (r paxos.Rev, err error) {
	if !parseRev(p.tuple[2], &r) {
		err = p.errMalformed()
	}
	return r, err
}

// tuple decodes the outermost level of a message, which must be a non-empty tuple.
func tuple(message any) (etf.Tuple, error) {
	message, err := Opened(message)
	if err != nil {
		return nil, bad("%v", err)
	}
	t, ok := message.(etf.Tuple)
	if !ok || len(t) == 0 {
		return nil, bad("expected a tuple, got %s", show(message))
	}
	return t, nil
}

// OK is {ok, V}.
func OK(v any) etf.Term { return etf.Tuple{etf.Atom("ok"), v} }

// reasons are the errors of the store as atoms, the more specific first, because an error
// may wrap several.
var reasons = []struct {
	err  error
	atom etf.Atom
}{
	{status.ErrUndecidable, "undecidable"},
	{status.ErrIndeterminate, "indeterminate"},
	{status.ErrExpired, "expired"},
	{status.ErrNoQuorum, "no_quorum"},
	{status.ErrNotFound, "not_found"},
	{status.ErrInvalidValue, "invalid_value"},
	{status.ErrUnknownBucket, "unknown_bucket"},
	{status.ErrErased, "erased"},
	{status.ErrChanged, "changed"},
	{status.ErrClosed, "closed"},
	{status.ErrBusy, "busy"},
	{status.ErrFull, "full"},
	{status.ErrDamaged, damaged},
	{status.ErrRefused, "refused"},
	{status.ErrTooLarge, "too_large"},
	{status.ErrNeverFree, "never_free"},
	{status.ErrCanceled, "canceled"},
	{status.ErrUnregistered, "unregistered"},
	{status.ErrNodeDown, "nodedown"},
	{status.ErrLocked, "locked"},
	{context.DeadlineExceeded, "timeout"},
}

// Error is {error, Reason} for an error of the store. An unknown error is indeterminate, because
// every other reason means that nothing was changed.
func Error(err error) etf.Term {
	if isBadRequest(err) {
		why := strings.TrimPrefix(err.Error(), ErrBadRequest.Error()+": ")
		return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte(why)}}
	}
	return etf.Tuple{etf.Atom("error"), withDetail(reasonOf(err), err)}
}

// ReadError is Error for a request that changes nothing. An unknown error is a timeout.
func ReadError(err error) etf.Term {
	if isBadRequest(err) {
		return Error(err)
	}
	return tagged("error", withDetail(reasonOr(err, "timeout"), err))
}

func isBadRequest(err error) bool {
	isBad := errors.Is(err, ErrBadRequest) || errors.Is(err, term.ErrBadTerm)
	return isBad && !errors.Is(err, status.ErrIndeterminate)
}

// Explained is {error, {Reason, Text}}.
func Explained(err error) etf.Term {
	return etf.Tuple{etf.Atom("error"), etf.Tuple{reasonOf(err), []byte(err.Error())}}
}

func reasonOf(err error) etf.Atom { return reasonOr(err, "indeterminate") }

func reasonOr(err error, unknown etf.Atom) etf.Atom {
	for _, r := range reasons {
		if errors.Is(err, r.err) {
			return r.atom
		}
	}
	if errors.Is(err, context.Canceled) { // with a change in flight, it would be indeterminate too
		return "timeout"
	}
	return unknown
}
