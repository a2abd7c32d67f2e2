package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// keyState is the response of /v1/key: a key's value and each member's vote. Terms are in Erlang syntax.
type keyState struct {
	Bucket string `json:"bucket"`
	Key    string `json:"key"`
	Found  bool   `json:"found"`
	// Stale reports that there is no quorum, and that the value is the last one this node learned.
	Stale   bool     `json:"stale"`
	Value   string   `json:"value"`
	Rev     string   `json:"rev"`
	Ties    []string `json:"ties"`
	Members []vote   `json:"members"`
}

// vote is the record that one member stores for a key.
type vote struct {
	Node  string `json:"node"`
	State string `json:"state"`
	Rev   string `json:"rev"`
	// Ties is the member's tie state for the entry: holds, suspect or gone.
	Ties string `json:"ties"`
}

// lookupTimeout bounds a request for a key or a page of keys.
const lookupTimeout = 5 * time.Second

func serveKey(s *bucket.Store) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		k, err := term.Parse(r.FormValue("key"))
		if err != nil {
			writeError(w, http.StatusBadRequest, fmt.Errorf("key is not an Erlang term: %w", err))
			return
		}
		b := bucketOf(s, w, r)
		if b == nil {
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), lookupTimeout)
		defer cancel()
		found, err := inspectKey(ctx, b, k)
		if err != nil {
			writeError(w, http.StatusServiceUnavailable, err)
			return
		}
		found.Bucket = b.Name()
		writeJSON(w, http.StatusOK, found)
	}
}

// inspectKey returns the chosen value of a key and each member's vote.
func inspectKey(ctx context.Context, b *bucket.Bucket, k any) (keyState, error) {
	found := keyState{Key: term.Format(k)}
	d, err := bucket.Describe(ctx, b, k)
	if err = cmp.Or(err, d.Err()); err != nil {
		return found, err
	}
	for _, m := range d.Members {
		v := vote{Node: m.Node, State: string(m.State), Ties: m.TieState}
		if m.Entry != nil {
			v.Rev = m.Entry.Rev.String()
		}
		found.Members = append(found.Members, v)
	}
	if found.Found, found.Stale = d.Found, d.NoQuorum; d.Found {
		found.Value, found.Rev, found.Ties = term.Format(term.Raw(d.Value)), d.Rev.String(), tiesOf(d.Ties)
	}
	return found, nil
}

// tiesOf returns a description of each tie.
func tiesOf(gs []paxos.Tie) (texts []string) {
	pids, nodes, keys, until := bucket.TiedTo(gs)
	for _, p := range pids {
		texts = append(texts, "process "+term.Format(p)+" on "+string(p.Node))
	}
	for _, n := range nodes {
		texts = append(texts, "node "+term.Format(etf.Atom(n)))
	}
	for _, k := range keys {
		texts = append(texts, "key "+term.Format(k))
	}
	if bucket.IsMutable(gs) {
		texts = append(texts, "mutable")
	}
	if !until.IsZero() {
		texts = append(texts, "until "+until.UTC().Format(time.RFC3339Nano))
	}
	return texts
}

// writeError writes err as a JSON response with the given status code.
func writeError(w http.ResponseWriter, code int, err error) {
	writeJSON(w, code, struct {
		Error string `json:"error"`
	}{err.Error()})
}
