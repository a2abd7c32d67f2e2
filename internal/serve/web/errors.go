package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// The errors that only HTTP has.
var (
	errUnknownRoute  = errors.New("unknown route")
	errMethod        = errors.New("method not allowed")
	errNotBinary     = errors.New("the value is not text, but an Erlang term of another type: read it in a listing, or through /v1/key")
	errNotBytes      = errors.New("the value is neither a binary nor a string: read it without raw")
	errPrecondition  = errors.New("the precondition is false")
	errEncoded       = errors.New("the body has a Content-Encoding: send it unencoded")
	errCharset       = errors.New("the body must be in UTF-8, unless the request has the parameter raw")
	errUnconditional = errors.New(`the request has no precondition: send If-None-Match: * to create the key, ` +
		`If-Match: "REV" to change that entry, or If-Match: * to change any`)
)

// failures maps errors to responses. The first match applies; an indeterminate error also wraps its
// cause.
var failures = []struct {
	err    error
	code   int
	reason string
}{
	{status.ErrIndeterminate, http.StatusGatewayTimeout, "indeterminate"},
	{errPrecondition, http.StatusPreconditionFailed, "changed"},
	{status.ErrChanged, http.StatusPreconditionFailed, "changed"},
	{request.ErrBadRequest, http.StatusBadRequest, "bad_request"},
	{term.ErrTooDeep, http.StatusBadRequest, "bad_request"},
	{term.ErrBadTerm, http.StatusBadRequest, "bad_request"},
	{status.ErrInvalidValue, http.StatusBadRequest, "invalid_value"},
	{errUnauthorized, http.StatusUnauthorized, "unauthorized"},
	{errNoToken, http.StatusUnauthorized, "unauthorized"},
	{errNeedsToken, http.StatusUnauthorized, "unauthorized"},
	{access.ErrRevoked, http.StatusUnauthorized, "unauthorized"},
	{errNoRight, http.StatusForbidden, "forbidden"},
	{errFromBrowser, http.StatusForbidden, "forbidden"},
	{status.ErrNotFound, http.StatusNotFound, "not_found"},
	{status.ErrUnknownBucket, http.StatusNotFound, "unknown_bucket"},
	{errUnknownRoute, http.StatusNotFound, "unknown_route"},
	{errMethod, http.StatusMethodNotAllowed, "method_not_allowed"},
	{errWritesOff, http.StatusMethodNotAllowed, "disabled"},
	{errNotBytes, http.StatusNotAcceptable, "not_bytes"},
	{errNotBinary, http.StatusNotAcceptable, "not_bytes"},
	{status.ErrNeverFree, http.StatusConflict, "never_free"},
	{status.ErrRefused, http.StatusConflict, "refused"},
	{status.ErrErased, http.StatusGone, "erased"},
	{status.ErrTooLarge, http.StatusRequestEntityTooLarge, "too_large"},
	{errEncoded, http.StatusUnsupportedMediaType, "bad_request"},
	{errCharset, http.StatusUnsupportedMediaType, "bad_request"},
	{status.ErrDamaged, http.StatusUnprocessableEntity, "damaged"},
	{status.ErrLocked, http.StatusLocked, "locked"},
	{errUnconditional, http.StatusPreconditionRequired, "precondition_required"},
	{coord.ErrTokenRequired, http.StatusPreconditionRequired, "precondition_required"},
	{status.ErrFull, http.StatusInsufficientStorage, "full"},
	{status.ErrNoQuorum, http.StatusServiceUnavailable, "no_quorum"},
	{status.ErrBusy, http.StatusServiceUnavailable, "busy"},
	{context.DeadlineExceeded, http.StatusServiceUnavailable, "timeout"},
	{status.ErrClosed, http.StatusServiceUnavailable, "closed"},
	{status.ErrCanceled, http.StatusServiceUnavailable, "closed"},
	{context.Canceled, http.StatusServiceUnavailable, "closed"},
}

// failure is the body of an error response.
type failure struct {
	Error  string `json:"error"`
	Reason string `json:"reason"`
	// Key is that of a transaction's false condition.
	Key string `json:"key,omitempty"`
	// Next continues a listing after a key whose value is lost.
	Next string `json:"next,omitempty"`
}

// failedPage is the error of a page of a listing, with the parameter after for the next page.
type failedPage struct {
	error
	next string
}

func (e failedPage) Unwrap() error { return e.error }

// WriteError responds to r with err, as JSON. Every error response is written by it.
func WriteError(w http.ResponseWriter, r *http.Request, err error) {
	code, body := failureOf(err, isChange(r))
	if code == http.StatusUnauthorized {
		addChallenges(w.Header(), r)
	}
	writeJSON(w, code, body)
}

// failureOf returns the status code and the body for an error. An unknown error of a change is
// indeterminate, because any other response would mean that nothing was changed.
func failureOf(err error, ofChange bool) (code int, body failure) {
	condition, _ := errors.AsType[falseCondition](err)
	page, _ := errors.AsType[failedPage](err)
	if code, reason := StatusOf(err); code != 0 {
		return code, failure{Error: err.Error(), Reason: reason, Key: condition.key, Next: page.next}
	}
	if ofChange {
		return failureOf(status.Indeterminate(err), ofChange)
	}
	return http.StatusServiceUnavailable, failure{Error: err.Error(), Reason: "closed"}
}

// StatusOf returns the status code and the reason for an error of the store, and 0 for any other.
func StatusOf(err error) (code int, reason string) {
	for _, f := range failures {
		if errors.Is(err, f.err) {
			return f.code, f.reason
		}
	}
	return 0, ""
}

// isChange reports whether a request may change the store.
func isChange(r *http.Request) bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }

func badRequest(format string, args ...any) error {
	return fmt.Errorf("%w: %s", request.ErrBadRequest, fmt.Sprintf(format, args...))
}

// explainTimeout adds what has failed and a remedy to a timeout, and returns other errors
// unchanged.
func explainTimeout(err error, failed, remedy string) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s: %w; %s", failed, err, remedy)
	}
	return err
}

// reworded is an error with another message.
type reworded struct {
	error
	message string
}

func (e reworded) Error() string { return e.message }
func (e reworded) Unwrap() error { return e.error }

// withTextKey returns err with a text key in quotes instead of Erlang syntax.
func withTextKey(err error, key string) error {
	if err == nil {
		return nil
	}
	return reworded{err, strings.Replace(err.Error(), term.FormatStrict([]byte(key)), fmt.Sprintf("%.300q", key), 1)}
}

// endpoint is a handler that returns an error instead of responding with it.
type endpoint func(http.ResponseWriter, *http.Request) error

func (e endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := e(w, r); err != nil {
		WriteError(w, r, err)
	}
}
