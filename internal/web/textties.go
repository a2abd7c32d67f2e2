package web

import (
	"net/http"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/coord"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// tiesHeader has the ties of a key after a text PUT.
const tiesHeader = "PaxosKV-Ties"

// writeTextEntry responds to a text PUT that has succeeded. The body repeats the ties only if the
// key has kept some that the request does not name: a client that validates by the schema of
// release 0.4 rejects that field.
func writeTextEntry(w http.ResponseWriter, code int, key string, e *paxos.Entry, namesTies bool) {
	body, ties := withoutValue(key, e), tieKinds(e.Ties)
	if !namesTies {
		body.Ties = ties
	}
	switch {
	case len(ties) > 0:
		w.Header().Set(tiesHeader, strings.Join(ties, ", "))
	case bucket.IsMutable(e.Ties):
		w.Header().Set(tiesHeader, "mutable")
	default:
		w.Header().Set(tiesHeader, "permanent")
	}
	setETag(w, e.Rev)
	writeJSON(w, code, body)
}

// tieKinds describes the ties that can erase an entry. Unlike tiesOf it names no other key or
// session, to which the token of a text route may have no right.
func tieKinds(ties []paxos.Tie) (kinds []string) {
	pids, nodes, keys, until := bucket.TiedTo(ties)
	if len(pids) > 0 {
		kinds = append(kinds, "process")
	}
	if len(nodes) > 0 {
		kinds = append(kinds, "node")
	}
	if slices.ContainsFunc(keys, coord.IsSessionKey) {
		kinds = append(kinds, "session")
	}
	if len(slices.DeleteFunc(keys, coord.IsSessionKey)) > 0 {
		kinds = append(kinds, "key")
	}
	if !until.IsZero() {
		kinds = append(kinds, describeDeadline(until))
	}
	return kinds
}
