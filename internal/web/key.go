package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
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
	Ties string `json:"ties"`
}

func serveKey(s *bucket.Store) endpoint {
	return func(w http.ResponseWriter, r *http.Request) error {
		p := params{Values: r.URL.Query()}
		key, isRaw, b := p.term("key"), p.flag("raw"), p.bucket(s)
		c, err := conditionOf(r)
		if err = cmp.Or(p.err, err); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(r.Context(), defaultTimeout)
		defer cancel()
		if isRaw {
			return serveBytes(ctx, w, b, key, c)
		}
		d, err := bucket.Describe(ctx, b, key)
		switch err = cmp.Or(err, d.Err()); {
		case err != nil:
			return err
		case d.NoQuorum && c != bucket.Condition{}:
			return fmt.Errorf("%w: cannot evaluate the precondition; retry, or use another node", status.ErrNoQuorum)
		case d.NoQuorum || checkRead(w, c, d.Rev): // a stale entry gets no ETag
			writeJSON(w, http.StatusOK, keyStateOf(b, key, d))
		}
		return nil
	}
}

// serveBytes responds with the bytes of a value that is a binary or a string.
func serveBytes(ctx context.Context, w http.ResponseWriter, b *bucket.Bucket, key any, c bucket.Condition) error {
	a, err := bucket.Read(ctx, b, bucket.Query{Key: key, Policy: driver.Return})
	if err != nil {
		return err
	}
	var content []byte
	if term.DecodeInto([]byte(a.Value), &content) != nil {
		return errNotBytes
	}
	if checkRead(w, c, a.Rev) {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Length", strconv.Itoa(len(content)))
		w.Header().Set("Cache-Control", "no-store")
		_, _ = w.Write(content) // the client may have disconnected
	}
	return nil
}

// keyStateOf returns the chosen value of a key and each member's vote.
func keyStateOf(b *bucket.Bucket, key any, d bucket.Description) keyState {
	state := keyState{Bucket: b.Name(), Key: term.Format(key), Found: d.Found, Stale: d.NoQuorum}
	for _, m := range d.Members {
		v := vote{Node: m.Node, State: string(m.State), Ties: m.TieState}
		if m.Entry != nil {
			v.Rev = m.Entry.Rev.String()
		}
		state.Members = append(state.Members, v)
	}
	if d.Found {
		state.Value, state.Text = term.Format(term.Raw(d.Value)), textOf(d.Value)
		state.Rev, state.Since, state.Ties = d.Rev.String(), d.Since().String(), tiesOf(d.Ties)
	}
	return state
}

// binaryTag is the tag of a binary in the external term format, and binaryHeaderBytes the size of the version, that
// tag and the length.
const binaryTag, binaryHeaderBytes = 109, 6

// textOf returns the content of a value that is a binary in UTF-8, and otherwise nil. It saves a client the parsing of
// Erlang syntax.
func textOf(v paxos.Value) *string {
	if len(v) < binaryHeaderBytes || v[1] != binaryTag {
		return nil
	}
	if text := string(v[binaryHeaderBytes:]); utf8.ValidString(text) {
		return &text
	}
	return nil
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
