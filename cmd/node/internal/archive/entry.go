package archive

import (
	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// The command prints ties and revs in the form that a backup has.

// TiesOf formats each element of the ties of an entry.
func TiesOf(e request.Entry) []string {
	texts := []string{}
	for _, tie := range e.Ties {
		if tie.Name == "key" {
			texts = append(texts, "{key,"+term.FormatStrict(tie.Args[0])+"}") // formatted separately, because the key may have the maximum depth
		} else {
			texts = append(texts, term.FormatStrict(tie.Term()))
		}
	}
	return texts
}

// RevOf converts the rev of an entry.
func RevOf(r paxos.Rev) paxoskv.Rev {
	return paxoskv.Rev{Token: r.Counter, Node: r.Proposer.Name, Incarnation: r.Proposer.Incarnation}
}
