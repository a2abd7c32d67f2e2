package request

import (
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Change is what the requests that change an entry have in common. A bucket's proposer serves them:
//
//	{swap, Key, Rev, Value, Opts}     -> {ok, Value, NewRev}
//	{delete, Key, Rev, Opts}          -> ok
//	{renew, Key, Rev, UntilMs, Opts}  -> {ok, Value, NewRev}
//
// renew also takes {ttl_ms, Ms} instead of UntilMs. swap and delete fail with {error,
// {changed, Value, Rev}} if the key has another entry, and renew with erased if the tenure of Rev
// is over. swap takes the ties of a put, and all take its options window and earlier.
//
// The option since appends the first rev of the tenure to a reply with a rev, and ties then appends
// the entry's ties. With why, the other errors are {error, {Reason, Text}}.
type Change struct {
	Target
	Query bucket.Query
	Rev   paxos.Rev
	// Since, Ties and Why are the options that select the reply.
	Since, Ties, Why bool
	Encoding         Encoding
}

// The requests that change an entry.
type (
	// Swap is {swap, Key, Rev, Value, Opts}.
	Swap struct{ Change }
	// Delete is {delete, Key, Rev, Opts}.
	Delete struct{ Change }
	// Renew is {renew, Key, Rev, UntilMs, Opts}.
	Renew struct {
		Change
		// Deadline is a result of bucket.At or bucket.After.
		Deadline paxos.Tie
	}
)

func (Change) toProposer() {}

// change returns the Change of a request without a rev.
func (p *parsed) change() Change {
	return Change{Target: p.Target, Query: p.Query, Since: p.Since, Ties: p.Ties, Why: p.Why, Encoding: p.encoding}
}

// changeOfRev returns the Change of a request whose key is followed by a rev.
func (p *parsed) changeOfRev() (c Change, err error) {
	c = p.change()
	c.Rev, err = p.revArgument()
	return c, err
}

func parseSwap(p *parsed) (Request, error) {
	p.Query.Value = p.tuple[3]
	c, err := p.changeOfRev()
	return Swap{c}, err
}

func parseDelete(p *parsed) (Request, error) {
	c, err := p.changeOfRev()
	return Delete{c}, err
}

func parseRenew(p *parsed) (Request, error) {
	c, err := p.changeOfRev()
	if err != nil {
		return nil, err
	}
	until := p.tuple[3]
	if ms, isTime := Integer(until); isTime {
		return Renew{c, bucket.At(time.UnixMilli(ms))}, nil
	}
	if pair, _ := tuple(until); len(pair) == 2 && isAtom(pair[0], "ttl_ms") {
		if deadline, ok := parseTTL(pair[1]); ok {
			return Renew{c, deadline}, nil
		}
	}
	return nil, bad("renew takes a system time in milliseconds, or {ttl_ms, Ms} with %s, got %s", ttlValue, show(until))
}

// Reply returns the reply to a change with this result.
func (r Change) Reply(a bucket.Answer, err error) etf.Term {
	entry := func(tag etf.Atom) etf.Tuple {
		t := withSince(etf.Tuple{tag, r.Encoding.term([]byte(a.Value)), rev(a.Rev)}, r.Since, &a.Entry)
		if r.Ties {
			t = append(t, r.Encoding.exactTies(&a.Entry))
		}
		return t
	}
	switch {
	case errors.Is(err, status.ErrChanged):
		return etf.Tuple{etf.Atom("error"), entry("changed")}
	case err != nil && r.Why && !isBadRequest(err):
		return Explained(err)
	case err != nil || a.Rev.IsZero(): // a delete leaves no entry
		return Result(err)
	}
	return entry("ok")
}

// withSince appends the first rev of the tenure of e to a reply, if that was requested.
func withSince(reply etf.Tuple, requested bool, e *paxos.Entry) etf.Tuple {
	if requested {
		return append(reply, rev(e.Since()))
	}
	return reply
}

// tenureTies is ties with {since, Rev} if the entry continues a tenure.
func tenureTies(e *paxos.Entry) etf.List {
	if e.Since() == e.Rev {
		return ties(e)
	}
	return append(ties(e), etf.Tuple{etf.Atom("since"), rev(e.Since())})
}
