// Package request reads the requests that the store accepts as gen_server calls,
// and writes the replies: terms in, a store.Query or a reply term out.
//
//	{put, Key, Value, Opts}   {get, Key, Opts}   {pid, Key, Opts}   {node, Key, Opts}
//	{keys, Opts}   {info, Key}   {info, Key, Opts}   {release, Key, Rev, Opts}   {empty, Opts}
//
// Opts is a proplist of {pid, P}, {node, N}, {key, K}, {until, SystemTimeMs},
// {bucket, B}, {default, D}, {no_quorum, retry | fail | return}, {timeout, Ms},
// stale, marked, rev and created; pid, node and key may be given more than once. The first four
// and created are for puts only, default, stale and marked for reads only. keys, info and empty take
// bucket and timeout, and keys also entries. empty erases all keys of a bucket that can be emptied, and
// answers ok.
//
// A client that retries on another node uses two more requests, so that an abandoned attempt cannot
// take effect later. {generation, Opts} returns {ok, Rev} or {ok, none}, and empty with the option
// {generation, Rev} erases that generation only. {ballot_clock, Opts} returns {ok, Counter,
// SystemTimeUs}, from which the client derives the put options {window, {From, To}} and
// {earlier, {From, To}}: see paxos.Window. Such a put can also fail with expired (nothing changed;
// retry with a later window) or undecidable (indeterminate, and no retry can decide it).
//
// release gives up the entry of a key that has this rev although what it is tied to goes on, and answers ok, also if
// it has gone. It takes bucket, timeout and no_quorum.
//
// With {prefix, P} keys answers only those that begin like P.
//
// keys answers all keys, if they are not too many for one message. With {page, Cursor} it answers
// a page of them, {ok, Keys, Next}. The first Cursor is <<>>, and Next is that of the next page, or
// done. {limit, N} bounds the keys of a page. Any node can go on from a cursor.
//
// Backup and restore use three more options. {key, K, Rev} ties a put to K only while K has that
// rev. With ties, the entries of keys name their key ties in that form, and the reply to a put is
// {ok, Value, Rev, Created, Ties}. With unstarted, a put, read or listing is served even if its
// bucket does not run on the node. Package acceptor describes their requests.
//
// Replies are {ok, Value} and {error, Reason}. Reason is no_quorum, not_found,
// invalid_value, indeterminate, timeout, unknown_bucket, closed, busy, refused,
// too_large or {bad_request, Why} with Why a binary. With the option rev the reply is
// {ok, Value, Rev}, except for a default, which has no rev. Rev is {Counter, Node,
// Incarnation} with Node a binary, so that Erlang orders these terms as the store
// orders revs. With created the reply to a put is {ok, Value, Rev, true | false}, and says
// whether this put created the entry. With marked the fourth element of the reply to a read says
// whether the value may be out of date. reply.go has the replies to keys and info.
package request

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// ErrBadRequest is wrapped by every error about the form of a request.
var ErrBadRequest = errors.New("bad request")

func bad(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrBadRequest, fmt.Sprintf(format, args...))
}

// DefaultTimeout is for requests without a timeout. It ends before the 5 s that
// gen_server:call waits by default [OTP, gen_server:call/2].
const DefaultTimeout = 4500 * time.Millisecond

// PageMost is the most keys on a page.
const PageMost = 4000

// Request is a parsed request.
type Request struct {
	// Name is the first element of the request, such as put.
	Name  string
	Query store.Query
	// Released is the rev in a release request, or the generation that empty names.
	Released paxos.Rev
	// Bucket is empty if the request names none.
	Bucket  string
	Timeout time.Duration
	// Rev says that the reply is to hold the rev.
	Rev bool
	// Marked says that the reply is to hold the rev, and whether the value may be out of date.
	Marked bool
	// Created says that the reply is to hold the rev, and whether this put created the
	// entry.
	Created bool
	// Encoded says that the reply may hold encoded terms.
	Encoded bool
	// Default is the answer of a read instead of not_found, if HasDefault is set.
	Default    any
	HasDefault bool
	// Entries says that the reply to keys also has the values.
	Entries bool
	// Ties says that the reply is to list ties, and the revs of the keys among them.
	Ties bool
	// Unstarted says that the bucket need not run on this node.
	Unstarted bool
	// Token is the argument of raise_tokens and promise_tokens.
	Token uint64
	// Wanted says which keys are to be listed, by their encoded terms; nil for all.
	Wanted func(key string) bool
	// Paged says that keys is to answer the page after the cursor After, of up to Limit keys.
	Paged bool
	After []byte
	Limit int
	// Why says that an error has the text, too.
	Why bool
}

// Parse reads a request.
func Parse(message any) (Request, error) {
	r := Request{Timeout: DefaultTimeout}
	t, err := tuple(message)
	if err != nil {
		return r, err
	}
	name, ok := t[0].(etf.Atom)
	r.Name = string(name)
	var opts any
	switch {
	case ok && r.Name == "put" && len(t) == 4:
		r.Query.Key, r.Query.Value, opts = t[1], t[2], t[3]
	case ok && (r.Name == "get" || r.Name == "pid" || r.Name == "node") && len(t) == 3:
		r.Query.Key, opts = t[1], t[2]
	case ok && r.Name == "release" && len(t) == 4 && parseRev(t[2], &r.Released):
		r.Query.Key, opts = t[1], t[3]
	case ok && (r.Name == "keys" || r.Name == "empty") && len(t) == 2:
		opts = t[1]
	case ok && (r.Name == "buckets" || r.Name == "generation" || r.Name == "ballot_clock") && len(t) == 2:
		opts = t[1]
	case ok && r.Name == "declare_emptiable" && len(t) == 2:
		r.Unstarted, opts = true, t[1]
	case ok && (r.Name == "raise_tokens" || r.Name == "promise_tokens") && len(t) == 3:
		token, isInteger := Integer(t[1])
		if !isInteger || token < 0 || token > store.MaxTokenFloor {
			return r, bad("%s takes a token from 0 to %d, got %s", name, int64(store.MaxTokenFloor), show(t[1]))
		}
		r.Token, opts = uint64(token), t[2]
	case ok && r.Name == "info" && len(t) == 2:
		r.Query.Key, opts = t[1], etf.List{}
	case ok && r.Name == "info" && len(t) == 3:
		r.Query.Key, opts = t[1], t[2]
	default:
		return r, bad("expected {put, Key, Value, Opts}, {get | pid | node | info, Key, Opts}, {release, Key, Rev, Opts} or {keys | empty, Opts}, got %s", show(message))
	}
	return r, r.options(opts)
}

// tuple reads the outermost level of a message, which may still be encoded.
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
	{status.ErrClosed, "closed"},
	{status.ErrBusy, "busy"},
	{status.ErrRefused, "refused"},
	{status.ErrTooLarge, "too_large"},
}

// Error is {error, Reason} for an error of the store.
func Error(err error) etf.Term {
	if errors.Is(err, ErrBadRequest) || errors.Is(err, term.ErrBadTerm) {
		why := strings.TrimPrefix(err.Error(), ErrBadRequest.Error()+": ")
		return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte(why)}}
	}
	return etf.Tuple{etf.Atom("error"), reasonOf(err)}
}

// Explained is {error, {Reason, Text}}.
func Explained(err error) etf.Term {
	return etf.Tuple{etf.Atom("error"), etf.Tuple{reasonOf(err), []byte(err.Error())}}
}

func reasonOf(err error) etf.Atom {
	for _, r := range reasons {
		if errors.Is(err, r.err) {
			return r.atom
		}
	}
	return "timeout"
}
