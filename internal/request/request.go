// Package request decodes the gen_server calls of the store into typed requests, and encodes and sends the replies.
// It also has the inverses for clients in Go: a Call builds a request, and a Reply reads the result.
// docs/requests.md describes the requests, options, replies, events and errors, and a test fails if it lacks one.
package request

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// ErrBadRequest is wrapped by every error about the form of a request.
var ErrBadRequest = bucket.ErrBadRequest

func bad(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrBadRequest, fmt.Sprintf(format, args...))
}

// DefaultTimeout applies to requests without the option timeout. It expires before the default 5 s of
// gen_server:call/2.
const DefaultTimeout = 4500 * time.Millisecond

// Parse decodes a request to an actor of a bucket. rawReply reports whether the reply may contain encoded terms.
func Parse(message any, rawReply bool) (Request, error) {
	t, err := tuple(message)
	if err != nil {
		return nil, err
	}
	name, _ := t[0].(etf.Atom)
	if claimArities[name] != 0 {
		return parseClaim(name, t, Encoding{Raw: rawReply})
	}
	if changeArities[name] != 0 {
		return parseChange(name, t, Encoding{Raw: rawReply})
	}
	if commitArities[name] != 0 {
		return parseCommit(name, t, Encoding{Raw: rawReply})
	}
	if name == "config" {
		return parseConfig(t, Encoding{Raw: rawReply})
	}
	if name == "info" && len(t) == 2 {
		t = etf.Tuple{name, t[1], etf.List{}}
	}
	var held paxos.Rev
	if arities[name] != len(t) || (name == "release" || name == "time_left") && !parseRev(t[2], &held) {
		return nil, bad("expected {put, Key, Value, Opts}, {get | pid | node | info, Key, Opts}, {release, Key, Rev, Opts} or {keys | empty, Opts}, got %s", show(message))
	}
	var token int64
	if name == "raise_tokens" || name == "promise_tokens" {
		var isInteger bool
		if token, isInteger = Integer(t[1]); !isInteger || token < 0 || token > driver.MaxTokenFloor {
			return nil, bad("%s takes a token from 0 to %d, got %s", name, int64(driver.MaxTokenFloor), show(t[1]))
		}
	}
	o, err := parseOptions(string(name), t[len(t)-1])
	if err != nil {
		return nil, err
	}
	encoding := Encoding{Raw: rawReply}
	switch name {
	case "put":
		o.Query.Key, o.Query.Value = t[1], t[2]
		return Put{Target: o.Target, Query: o.Query, Rev: o.Rev, Created: o.Created, Ties: o.Ties, Since: o.Since, Encoding: encoding}, nil
	case "get", "pid", "node":
		o.Query.Key = t[1]
		return Get{Target: o.Target, Query: o.Query, Field: fields[name], Rev: o.Rev, Marked: o.Marked, Ties: o.Ties,
			Since: o.Since, Default: o.Default, HasDefault: o.HasDefault, Encoding: encoding}, nil
	case "release":
		o.Query.Key = t[1]
		return Release{o.Target, o.Query, held}, nil
	case "time_left":
		o.Query.Key = t[1]
		return TimeLeft{o.Target, o.Query, held}, nil
	case "empty":
		return Empty{o.Target, o.Generation}, nil
	case "generation":
		return Generation{o.Target}, nil
	case "quorum_time":
		return QuorumTime{o.Target}, nil
	case "ballot_clock":
		return BallotClock{o.Target}, nil
	case "keys":
		return Keys{Target: o.Target, Some: o.Some, Sorted: o.Sorted, StartAfter: o.StartAfter,
			Paged: o.Paged, After: o.After, Limit: o.Limit,
			Entries: o.Entries, Ties: o.Ties, Since: o.Since, Encoding: encoding}, nil
	case "backup":
		return BackupPage{Keys{Target: o.Target, Some: o.Some, After: o.After, Entries: true, Ties: true, Encoding: encoding}}, nil
	case "info":
		return Info{o.Target, t[1]}, nil
	case "buckets":
		return Buckets{o.Target}, nil
	case "declare_emptiable":
		o.Unstarted = true
		return DeclareEmptiable{o.Target}, nil
	case "raise_tokens":
		return RaiseTokens{o.Target, uint64(token)}, nil
	default:
		return PromiseTokens{o.Target, uint64(token)}, nil
	}
}

// arities are the tuple sizes of the requests. The last element is always Opts.
var arities = map[etf.Atom]int{
	"put": 4, "release": 4, "time_left": 4,
	"get": 3, "pid": 3, "node": 3, "info": 3, "raise_tokens": 3, "promise_tokens": 3,
	"keys": 2, "backup": 2, "empty": 2, "buckets": 2, "generation": 2, "ballot_clock": 2, "quorum_time": 2, "declare_emptiable": 2,
}

var fields = map[etf.Atom]Field{"get": ValueField, "pid": PIDField, "node": NodeField}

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
	return etf.Tuple{etf.Atom("error"), reasonOf(err)}
}

// ReadError is Error for a request that changes nothing. An unknown error is a timeout.
func ReadError(err error) etf.Term {
	if isBadRequest(err) {
		return Error(err)
	}
	return tagged("error", reasonOr(err, "timeout"))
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
