package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/actors/acceptor"
	"github.com/paxoskv/paxoskv/actors/learner"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// key is the value of a key, and what each member holds for it. Terms are text, in
// Erlang's syntax.
type keyState struct {
	Bucket string `json:"bucket"`
	Key    string `json:"key"`
	Found  bool   `json:"found"`
	// Stale says that there is no quorum, and that this is what the node learned last.
	Stale   bool     `json:"stale"`
	Value   string   `json:"value"`
	Rev     string   `json:"rev"`
	Ties    []string `json:"ties"`
	Members []vote   `json:"members"`
}

// vote is what a member holds for a key.
type vote struct {
	Node  string `json:"node"`
	State string `json:"state"`
	Rev   string `json:"rev"`
	// Ties is what the member knows about the ties of the entry.
	Ties string `json:"ties"`
}

// lookTimeout bounds the time to look a key up.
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

// look reads a key: what was chosen, and what each member holds.
func inspectKey(ctx context.Context, b *store.Bucket, k any) (keyState, error) {
	found := keyState{Key: term.Format(k)}
	votes, err := acceptor.Inspect(ctx, b, k)
	if err != nil {
		return found, err
	}
	for _, v := range votes {
		found.Members = append(found.Members, voteOf(v))
	}
	a, unsure, err := learner.Look(ctx, b, k)
	found.Stale = unsure
	switch {
	case errors.Is(err, store.ErrNotFound), errors.Is(err, store.ErrNoQuorum):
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

// tiesOf describes the ties of a key in words.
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

// refuse answers with an error.
func writeError(w http.ResponseWriter, code int, err error) {
	writeJSON(w, code, struct {
		Error string `json:"error"`
	}{err.Error()})
}
