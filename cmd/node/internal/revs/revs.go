// Package revs reads revs from the command line and from replies, in the form that gen_server requests use.
package revs

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/typed"
	"github.com/paxoskv/paxoskv/term"
)

// Parse returns the term {Token, Node, Incarnation} for a rev in either form that the command prints: as text, or as
// that term.
func Parse(text string) (etf.Term, error) {
	text = typed.Value(text)
	if v, err := term.Parse(text); err == nil && isRev(v) {
		return v, nil
	}
	rev, err := paxos.ParseRev(text)
	if err != nil {
		return nil, err
	}
	return etf.Tuple{rev.Counter, []byte(rev.Proposer.Name), rev.Proposer.Incarnation}, nil
}

func isRev(v any) bool {
	t, _ := v.(etf.Tuple)
	if len(t) != 3 {
		return false
	}
	_, hasToken := request.Integer(t[0])
	_, hasNode := t[1].([]byte)
	_, hasIncarnation := request.Integer(t[2])
	return hasToken && hasNode && hasIncarnation
}

// Since returns the first rev of the tenure of an entry, given its rev and its list of ties as a node sends them. It
// returns nil for a permanent entry, which has no tenure.
func Since(rev, ties etf.Term) (since etf.Term) {
	list, _ := ties.(etf.List)
	for _, tie := range list {
		switch t, _ := tie.(etf.Tuple); {
		case len(t) < 2 || t[0] == etf.Atom("prev"):
		case t[0] == etf.Atom("since"):
			return t[1]
		default:
			since = rev
		}
	}
	return since
}
