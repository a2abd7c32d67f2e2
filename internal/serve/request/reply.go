package request

import (
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Result returns ok, or the error term for err.
func Result(err error) etf.Term {
	if err != nil {
		return Error(err)
	}
	return etf.Atom("ok")
}

// Reply returns the reply to a put with this result.
func (r Put) Reply(a bucket.Answer, err error) etf.Term {
	if r.Created && a.Ambiguous {
		err = status.ErrUndecidable
	}
	var v any
	if err == nil {
		v, err = r.Encoding.decode([]byte(a.Value))
	}
	switch {
	case err != nil && a.Created:
		return Error(status.Indeterminate(err))
	case err != nil:
		return Error(err)
	case r.Ties:
		return withSince(etf.Tuple{etf.Atom("ok"), v, rev(a.Rev), a.Created, r.Encoding.exactTies(&a.Entry)}, r.Since, &a.Entry)
	case r.Created:
		return withSince(etf.Tuple{etf.Atom("ok"), v, rev(a.Rev), a.Created}, r.Since, &a.Entry)
	case r.Rev, r.Since:
		return withSince(etf.Tuple{etf.Atom("ok"), v, rev(a.Rev)}, r.Since, &a.Entry)
	}
	return OK(v)
}

// Reply returns the reply to a read with this result.
func (r Get) Reply(a bucket.Answer, err error) etf.Term {
	var v any = omittedValue
	if err == nil && !r.Query.WithoutValue {
		v, err = r.field(a)
	}
	switch {
	case errors.Is(err, status.ErrNotFound) && r.HasDefault:
		return OK(r.Default)
	case err != nil:
		return ReadError(err)
	case r.Ties:
		return withSince(etf.Tuple{etf.Atom("ok"), v, rev(a.Rev), a.Stale, r.Encoding.exactTies(&a.Entry)}, r.Since, &a.Entry)
	case r.Marked:
		return withSince(etf.Tuple{etf.Atom("ok"), v, rev(a.Rev), a.Stale}, r.Since, &a.Entry)
	case r.Rev, r.Since:
		return withSince(etf.Tuple{etf.Atom("ok"), v, rev(a.Rev)}, r.Since, &a.Entry)
	}
	return OK(v)
}

// Reply returns {ok, Rev} for the current generation, or {ok, none} if there is none.
func (Generation) Reply(current paxos.Rev, err error) etf.Term {
	if err != nil {
		return ReadError(err)
	}
	return OK(revOrNone(current))
}

// Reply returns {ok, LowerUs, UpperUs}. An unknown lower bound is 0.
func (QuorumTime) Reply(reached, latest time.Time, err error) etf.Term {
	if err != nil {
		return ReadError(err)
	}
	return etf.Tuple{etf.Atom("ok"), max(reached.UnixMicro(), 0), latest.UnixMicro()}
}

// Reply returns {ok, Counter, SystemTimeUs}.
func (BallotClock) Reply(s *bucket.Store) etf.Term {
	counter, micros := s.BallotClock()
	return etf.Tuple{etf.Atom("ok"), counter, micros}
}

// rev returns a rev as a term. The node is a binary, because Erlang orders atoms differently.
func rev(v paxos.Rev) etf.Term {
	return etf.Tuple{v.Counter, []byte(v.Proposer.Name), v.Proposer.Incarnation}
}

// RevTerm returns a rev as a term.
func RevTerm(r paxos.Rev) etf.Term { return rev(r) }

// field returns the requested field of an entry, or ErrNotFound if it has none.
func (r Get) field(a bucket.Answer) (any, error) {
	if r.Field == ValueField {
		return r.Encoding.decode([]byte(a.Value))
	}
	switch pids, nodes, _, _ := bucket.TiedTo(a.Ties); {
	case r.Field == PIDField && len(pids) > 0:
		return pids[0], nil
	case r.Field == NodeField && len(nodes) > 0:
		return etf.Atom(nodes[0]), nil
	case r.Field == NodeField && len(pids) > 0:
		return pids[0].Node, nil
	}
	return nil, status.ErrNotFound
}

// Reply returns the reply to {keys, Opts}: {ok, [Key]}, or with the option entries
//
//	{ok, [{Key, Value, Rev, Ties}]}
//
// with Ties in the same form as for a watch.
func (r Keys) Reply(entries []watch.Event) etf.Term { return OK(r.list(entries)) }

// Page is the reply to {keys, Opts} with the option page: {ok, List, Next}. Next is the cursor of
// the next page, or done.
func (r Keys) Page(entries []watch.Event, next []byte) etf.Term {
	return etf.Tuple{etf.Atom("ok"), r.list(entries), cursorOrDone(next)}
}

func cursorOrDone(next []byte) etf.Term {
	if next == nil {
		return etf.Atom("done")
	}
	return next
}

// omittedValue replaces each value in the reply to a request with the option no_value.
const omittedValue = etf.Atom("undefined")

func (r Keys) valueOf(e *paxos.Entry) etf.Term {
	if r.NoValue {
		return omittedValue
	}
	return r.Encoding.term([]byte(e.Value))
}

func (r Keys) list(entries []watch.Event) etf.List {
	list, tiesOf := make(etf.List, len(entries)), ties
	if r.Ties {
		tiesOf = r.Encoding.exactTies
	} else if r.Since { // only on request: a restore of release 0.2 would pass it to a put
		tiesOf = tenureTies
	}
	for i, c := range entries {
		list[i] = r.Encoding.term(bucket.TermOf(c.Key))
		if r.Entries {
			list[i] = etf.Tuple{list[i], r.valueOf(c.Entry), rev(c.Rev), tiesOf(c.Entry)}
		}
	}
	return list
}

// exactTies is tenureTies with each tie to a key as {key, Key, Rev}.
func (enc Encoding) exactTies(e *paxos.Entry) etf.List {
	others, exact := paxos.Entry{Rev: e.Rev, Prev: e.Prev, Lineage: e.Lineage}, etf.List{}
	for _, g := range e.Ties {
		if g.Kind == paxos.TieKey && !bucket.IsGeneration(g) {
			exact = append(exact, etf.Tuple{etf.Atom("key"), enc.term(bucket.TermOf(paxos.Key(g.Subject))), rev(g.Rev)})
		} else {
			others.Ties = append(others.Ties, g)
		}
	}
	return append(exact, tenureTies(&others)...)
}

// Reply returns the reply to {info, Key}: each member's record for the key,
//
//	{ok, [{Node, {live, Rev, Ties, holds | suspect | gone}} | {Node, {erased, Rev}} |
//	      {Node, nothing} | {Node, no_answer}]}
//
// The last element of live is the state of the entry's ties on that member.
func (Info) Reply(members []bucket.Member) etf.Term {
	list := make(etf.List, len(members))
	for i, m := range members {
		list[i] = etf.Tuple{etf.Atom(m.Node), record(m)}
	}
	return OK(list)
}

func record(m bucket.Member) etf.Term {
	switch state := etf.Atom(m.State); m.State {
	case bucket.Erased:
		return etf.Tuple{state, rev(m.Entry.Rev)}
	case bucket.Live:
		return etf.Tuple{state, rev(m.Entry.Rev), ties(m.Entry), etf.Atom(m.TieState)}
	default:
		return state
	}
}

// Weight returns the approximate size in bytes of the entries in a reply.
func (r Keys) Weight(entries []watch.Event) (bytes int) {
	for _, c := range entries {
		bytes += len(c.Key)
		if r.Entries {
			bytes += c.Entry.Weight()
		}
	}
	return bytes
}
