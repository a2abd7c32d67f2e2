package web

import (
	"net/http"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// tiesHeader has the ties of a key after a text PUT.
const tiesHeader = "PaxosKV-Ties"

// writeTextEntry responds to a text PUT that has succeeded. The body repeats the ties only if the
// key has kept some that the request does not name: a client that validates by the schema of
// release 0.4 rejects that field.
func writeTextEntry(w http.ResponseWriter, code int, key string, e *paxos.Entry, namesTies bool) {
	body, tied := withoutValue(key, e), coord.TiedOf(e.Ties)
	if !namesTies {
		body.Ties = tied.Kinds()
	}
	w.Header().Set(tiesHeader, strings.Join(tied.Lifetime(), ", "))
	setETag(w, e.Rev)
	writeJSON(w, code, body)
}
