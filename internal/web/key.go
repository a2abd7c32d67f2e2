package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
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

func serveKey(s *store.Store) http.HandlerFunc {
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
func inspectKey(ctx context.Context, b *store.Bucket, k any) (keyState, error) {
	found := keyState{Key: term.Format(k)}
	votes, err := bucket.Inspect(ctx, b, k)
	if err != nil {
		return found, err
	}
	for _, v := range votes {
		found.Members = append(found.Members, voteOf(v))
	}
	a, unsure, err := bucket.Look(ctx, b, k)
	found.Stale = unsure
	switch {
	case errors.Is(err, status.ErrNotFound), errors.Is(err, status.ErrNoQuorum):
		return found, nil
	case err != nil:
		return found, err
	}
	found.Found, found.Value, found.Rev, found.Ties = true, term.Format(term.Raw(a.Value)), a.Rev.String(), tiesOf(a.Ties)
	return found, nil
}

func voteOf(v store.MemberVote) vote {
	switch e := v.Vote.Entry; {
	case !v.Answered:
		return vote{Node: v.Node, State: "no_answer"}
	case e == nil:
		return vote{Node: v.Node, State: "nothing"}
	case e.Tombstone:
		return vote{Node: v.Node, State: "erased", Rev: e.Rev.String()}
	default:
		return vote{Node: v.Node, State: "live", Rev: e.Rev.String(), Ties: v.Vote.Tie.String()}
	}
}

// tiesOf returns a description of each tie.
func tiesOf(gs []paxos.Tie) (texts []string) {
	pids, nodes, keys, until := store.TiedTo(gs)
	for _, p := range pids {
		texts = append(texts, "process "+term.Format(p)+" on "+string(p.Node))
	}
	for _, n := range nodes {
		texts = append(texts, "node "+term.Format(etf.Atom(n)))
	}
	for _, k := range keys {
		texts = append(texts, "key "+term.Format(k))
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
