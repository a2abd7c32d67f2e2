package request

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Revs is {revs, Keys, Opts}. A BEAM host confirms the replies of its entities with it.
type Revs struct {
	Target
	Keys etf.List
}

func (Revs) toProposer() {}

func parseRevs(p *parsed) (Request, error) {
	keys, ok := parseKeyList(p.tuple[1], bucket.MaxRevs)
	if !ok {
		return nil, bad("revs takes a list of at most %d keys, got %s", bucket.MaxRevs, show(p.tuple[1]))
	}
	return Revs{p.Target, keys}, nil
}

// parseKeyList returns the elements of a list of at most limit keys, which may stay encoded.
func parseKeyList(list any, limit int) (keys etf.List, ok bool) {
	if raw, isLong := list.(term.Raw); isLong {
		list, _ = term.Open(raw, limit) // an error leaves no list
	}
	keys, ok = list.(etf.List)
	return keys, ok && len(keys) <= limit
}

// Reply returns {ok, Revs}, with none for a key without an entry.
func (Revs) Reply(revs []paxos.Rev, err error) etf.Term {
	if err != nil {
		return Error(err)
	}
	list := make(etf.List, len(revs))
	for i, r := range revs {
		list[i] = revOrNone(r)
	}
	return etf.Tuple{etf.Atom("ok"), list}
}
