package web

import (
	"context"
	"encoding/base64"
	"net/http"
	"strconv"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// keyPage is the response of /v1/keys: one page of a bucket's keys.
type keyPage struct {
	Bucket string     `json:"bucket"`
	Keys   []keyEntry `json:"keys"`
	// Next is the cursor of the next page; empty after the last.
	Next string `json:"next"`
}

// keyEntry is a key with its live entry.
type keyEntry struct {
	Key   string   `json:"key"`
	Value string   `json:"value"`
	Text  *string  `json:"text,omitempty"`
	Rev   string   `json:"rev"`
	Since string   `json:"since"`
	Ties  []string `json:"ties"`
}

func serveKeys(s *bucket.Store) endpoint {
	return func(w http.ResponseWriter, r *http.Request) error {
		p := params{Values: r.URL.Query()}
		b := p.bucket(s)
		if p.err != nil {
			return p.err
		}
		limit := bucket.MaxPageSize
		if text := p.Get("limit"); text != "" {
			var err error
			if limit, err = strconv.Atoi(text); err != nil || limit < 1 || limit > bucket.MaxPageSize {
				return badRequest("limit must be a number from 1 to %d", bucket.MaxPageSize)
			}
		}
		after, err := base64.RawURLEncoding.DecodeString(p.Get("after"))
		if err != nil {
			return badRequest("after is not a valid cursor: pass the next field of the previous page")
		}
		ctx, cancel := context.WithTimeout(r.Context(), defaultTimeout)
		defer cancel()
		entries, next, err := bucket.Page(ctx, b, nil, after, limit)
		if err != nil {
			return err
		}
		page := keyPage{Bucket: b.Name(), Keys: make([]keyEntry, len(entries)), Next: base64.RawURLEncoding.EncodeToString(next)}
		for i, c := range entries {
			page.Keys[i] = keyEntry{Key: term.Format(bucket.TermOf(c.Key)), Value: term.Format(term.Raw(c.Entry.Value)), Text: textOf(c.Entry.Value),
				Rev: c.Rev.String(), Since: c.Entry.Since().String(), Ties: tiesOf(c.Entry.Ties)}
		}
		writeJSON(w, http.StatusOK, page)
		return nil
	}
}
