package request

import (
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// Reply is the reply to a request that ended with a or err.
func (r *Request) Reply(a store.Answer, err error) etf.Term {
	if (r.Name == "empty" || r.Name == "release") && err == nil {
		return etf.Atom("ok")
	}
	if r.Name == "generation" && err == nil {
		return generation(a.Rev)
	}
	if r.Created && a.Ambiguous {
		err = status.ErrUndecidable
	}
	var v any
	if err == nil {
		v, err = r.value(a)
	}
	switch {
	case errors.Is(err, status.ErrNotFound) && r.HasDefault:
		return OK(r.Default)
	case err != nil:
		return Error(err)
	case r.Ties:
		return etf.Tuple{etf.Atom("ok"), v, rev(a.Rev), a.Created, r.exactTies(&a.Entry)}
	case r.Created:
		return etf.Tuple{etf.Atom("ok"), v, rev(a.Rev), a.Created}
	case r.Marked:
		return etf.Tuple{etf.Atom("ok"), v, rev(a.Rev), a.Stale}
	case r.Rev:
		return etf.Tuple{etf.Atom("ok"), v, rev(a.Rev)}
	}
	return OK(v)
}

// generation is the reply to {generation, Opts}.
func generation(v paxos.Rev) etf.Term {
	if v.IsZero() {
		return OK(etf.Atom("none"))
	}
	return OK(rev(v))
}

// BallotClock is the reply to {ballot_clock, Opts}.
func BallotClock(s *store.Store) etf.Term {
	counter, micros := s.BallotClock()
	return etf.Tuple{etf.Atom("ok"), counter, micros}
}

// rev is a rev as a term. The node is a binary, because Erlang orders atoms differently.
func rev(v paxos.Rev) etf.Term {
	return etf.Tuple{v.Counter, []byte(v.Proposer.Name), v.Proposer.Incarnation}
}

// value is what the request asked for: the value, or the first process or node that the key is tied to.
func (r *Request) value(a store.Answer) (any, error) {
	switch pids, nodes, _, _ := store.TiedTo(a.Ties); {
	case r.Name == "pid" && len(pids) > 0:
		return pids[0], nil
	case r.Name == "node" && len(nodes) > 0:
		return etf.Atom(nodes[0]), nil
	case r.Name == "node" && len(pids) > 0:
		return pids[0].Node, nil
	case r.Name == "pid" || r.Name == "node":
		return nil, status.ErrNotFound
	case r.Encoded:
		return term.Raw(a.Value), nil
	}
	return term.Decode([]byte(a.Value))
}

// Keys is the reply to {keys, Opts}: {ok, [Key]}, or with the option entries
//
//	{ok, [{Key, Value, Rev, Ties}]}
//
// with Ties in the same form as for a watch.
func (r *Request) Keys(entries []watch.Event) etf.Term { return OK(r.list(entries)) }

// Page is the reply to {keys, Opts} with the option page: {ok, List, Next}. Next is the cursor of
// the next page, or done.
func (r *Request) Page(entries []watch.Event, next []byte) etf.Term {
	if next == nil {
		return etf.Tuple{etf.Atom("ok"), r.list(entries), etf.Atom("done")}
	}
	return etf.Tuple{etf.Atom("ok"), r.list(entries), next}
}

func (r *Request) list(entries []watch.Event) etf.List {
	w := Watching{Encoded: r.Encoded}
	list, tiesOf := make(etf.List, len(entries)), ties
	if r.Ties {
		tiesOf = r.exactTies
	}
	for i, c := range entries {
		list[i] = w.term(store.TermOf(c.Key))
		if r.Entries {
			list[i] = etf.Tuple{list[i], w.term([]byte(c.Entry.Value)), rev(c.Rev), tiesOf(c.Entry)}
		}
	}
	return list
}

// exactTies is ties with each tie to a key as {key, Key, Rev}.
func (r *Request) exactTies(e *paxos.Entry) etf.List {
	others, exact := paxos.Entry{Prev: e.Prev}, etf.List{}
	for _, g := range e.Ties {
		if g.Kind == paxos.TieKey && !store.IsGeneration(g) {
			exact = append(exact, etf.Tuple{etf.Atom("key"), Watching{Encoded: r.Encoded}.term(store.TermOf(paxos.Key(g.Subject))), rev(g.Rev)})
		} else {
			others.Ties = append(others.Ties, g)
		}
	}
	return append(exact, ties(&others)...)
}

// Info is the reply to {info, Key}: what each member holds for the key,
//
//	{ok, [{Node, {live, Rev, Ties, holds | suspect | gone}} | {Node, {erased, Rev}} |
//	      {Node, nothing} | {Node, no_answer}]}
//
// The last element of live is what the member knows about the ties: all hold, it has lost
// the connection to one, or one is gone.
func Info(held []store.MemberVote) etf.Term {
	list := make(etf.List, len(held))
	for i, h := range held {
		list[i] = etf.Tuple{etf.Atom(h.Node), holds(h)}
	}
	return OK(list)
}

func holds(h store.MemberVote) etf.Term {
	switch e := h.Vote.Entry; {
	case !h.Answered:
		return etf.Atom("no_answer")
	case e == nil:
		return etf.Atom("nothing")
	case e.Tombstone:
		return etf.Tuple{etf.Atom("erased"), rev(e.Rev)}
	default:
		return etf.Tuple{etf.Atom("live"), rev(e.Rev), ties(e), etf.Atom(h.Vote.Tie.String())}
	}
}

// Weight is about how many bytes the entries take, with or without their values.
func (r *Request) Weight(entries []watch.Event) (bytes int) {
	for _, c := range entries {
		bytes += len(c.Key)
		if r.Entries {
			bytes += c.Entry.Weight()
		}
	}
	return bytes
}
