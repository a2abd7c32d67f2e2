package request

import (
	"math"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// Config is {config, Key, {Number, Rev} | none, Opts}. It requests the version of a Config that
// follows a known one: its successor, or the highest version if the store has lost the known one.
// The replies are:
//
//	{ok, {Number, Rev}, Value}
//	{ok, none}                   the store has no version
//	{ok, unchanged}              the known version is the latest
//	{more, Cursor}               a search needs more time; repeat the request with {page, Cursor}
type Config struct {
	Target
	Key   any
	Known coord.ConfigVersion
	// Wait delays the reply unchanged until the timeout.
	Wait bool
	// Search fills the gaps first, and requests the highest version if there were any. Latest
	// requests it in any case.
	Search, Latest bool
	// After is the cursor of the search.
	After    []byte
	Encoding Encoding
}

func (Config) toProposer() {}

// configOptions are the values of the options of Config.
type configOptions struct{ wait, search, latest bool }

func parseConfig(p *parsed) (Request, error) {
	var known coord.ConfigVersion
	if !isAtom(p.tuple[2], "none") && !parseVersion(p.tuple[2], &known.Number, &known.Rev) {
		return nil, p.errMalformed()
	}
	c := p.config
	return Config{p.Target, p.Query.Key, known, c.wait, c.search || c.latest || p.Paged, c.latest, p.After, p.encoding}, nil
}

func parseVersion(v any, number *int, r *paxos.Rev) bool {
	t, _ := v.(etf.Tuple)
	if len(t) != 2 {
		return false
	}
	n, ok := Integer(t[0])
	*number = int(n)
	return ok && n > 0 && n < math.MaxInt-1 && parseRev(t[1], r)
}

// Reply returns the reply to a Config with this result.
func (r Config) Reply(v coord.ConfigVersion, err error) etf.Term {
	switch {
	case err != nil:
		return ReadError(err)
	case v.Number == r.Known.Number && v.Rev == r.Known.Rev:
		return OK(etf.Atom("unchanged"))
	case v.Number == 0:
		return OK(etf.Atom("none"))
	}
	return etf.Tuple{etf.Atom("ok"), etf.Tuple{v.Number, rev(v.Rev)}, r.Encoding.term([]byte(v.Value))}
}

// More returns the reply to a Config whose search has reached a cursor.
func (Config) More(cursor []byte) etf.Term { return etf.Tuple{etf.Atom("more"), cursor} }
