package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// keyState is the response of /v1/key: a key's value and each member's vote. Terms are in Erlang
// syntax.
type keyState struct {
	Bucket string `json:"bucket"`
	Key    string `json:"key"`
	Found  bool   `json:"found"`
	// Stale reports that there is no quorum, and that the value is the last one this node learned.
	// Only a request with the parameter stale gets such a value.
	Stale   bool     `json:"stale"`
	Value   string   `json:"value"`
	Text    *string  `json:"text,omitempty"`
	Rev     string   `json:"rev"`
	Since   string   `json:"since"`
	Ties    []string `json:"ties"`
	Members []vote   `json:"members"`
}

// vote is the record that one member stores for a key.
type vote struct {
	Node  string `json:"node"`
	State string `json:"state"`
	Rev   string `json:"rev"`
	// Ties is the member's tie state for the entry: holds, suspect or gone.
	Ties        string `json:"ties"`
	Provisional bool   `json:"provisional,omitempty"`
}

func serveKey(w http.ResponseWriter, r *http.Request, p *params) error {
	key, isRaw, acceptsStale, b := p.term("key"), p.flag("raw"), p.flag("stale"), p.bucket()
	c, err := readCondition(r)
	if err = cmp.Or(p.err, err); err != nil {
		return err
	}
	held, err := p.account.reserveKey(b, key, 0)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), defaultTimeout)
	defer cancel()
	if isRaw {
		a, err := bucket.ReadUnlessIsolated(ctx, b, bucket.Query{Key: key, Stale: acceptsStale})
		if err != nil {
			return err
		}
		held.Settle(a.Weight())
		return p.serveBytes(w, &a.Entry, c, rawBytes, nil) // as JSON, a client would take it for a keyState
	}
	state, entry, err := describe(ctx, b, key)
	held.Settle(entry.Weight())
	switch {
	case err != nil:
		return err
	case state.Stale && !acceptsStale:
		return fmt.Errorf("%w: the value may have changed; retry, use another node, or add the parameter stale", status.ErrNoQuorum)
	case state.Stale && c != bucket.Condition{}:
		return fmt.Errorf("%w: cannot evaluate the precondition; retry, or use another node", status.ErrNoQuorum)
	}
	var rev paxos.Rev // a stale entry gets no ETag
	if entry != nil && !state.Stale {
		rev = entry.Rev
	}
	if proceed, err := checkRead(w, c, rev); !proceed {
		return err
	}
	text, err := p.account.formatShared(b, key, entry)
	if err != nil {
		w.Header().Del("ETag")
		return err
	}
	state.Key, state.Value, state.Text = text.Key, text.Value, text.Text
	state.Rev, state.Since, state.Ties = text.Rev, text.Since, text.Ties
	writeJSON(w, http.StatusOK, state)
	return nil
}

// describe returns the state of a key without its terms, and its entry, or nil if a quorum has
// none.
func describe(ctx context.Context, b *bucket.Bucket, key term.Raw) (keyState, *paxos.Entry, error) {
	d, err := bucket.Describe(ctx, b, key)
	if err == nil && d.NoQuorum && b.Store().ReachesMajority() && bucket.Await(ctx, b.Store, bucket.Serves) == nil {
		d, err = bucket.Describe(ctx, b, key) // the members have merged
	}
	if err = cmp.Or(err, d.Err()); err != nil {
		return keyState{}, nil, err
	}
	if d.NoQuorum && !d.Found {
		return keyState{}, nil, fmt.Errorf("%w: cannot determine whether the key exists; retry, or use another node", status.ErrNoQuorum)
	}
	state := keyState{Bucket: b.Name(), Found: d.Found, Stale: d.NoQuorum}
	for _, m := range d.Members {
		v := vote{Node: m.Node, State: string(m.State), Ties: m.TieState, Provisional: m.Provisional}
		if m.Entry != nil {
			v.Rev = m.Entry.Rev.String()
		}
		state.Members = append(state.Members, v)
	}
	if !d.Found {
		return state, nil, nil
	}
	entry := d.Entry // a pointer into d would keep the members' copies of the value
	return state, &entry, nil
}
