package web

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/status"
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
	Rev   string   `json:"rev"`
	Ties  []string `json:"ties"`
}

func serveKeys(s *bucket.Store) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		b := bucketOf(s, w, r)
		if b == nil {
			return
		}
		limit := bucket.MaxPageSize
		if text := r.FormValue("limit"); text != "" {
			var err error
			if limit, err = strconv.Atoi(text); err != nil || limit < 1 || limit > bucket.MaxPageSize {
				writeError(w, http.StatusBadRequest, fmt.Errorf("limit must be a number from 1 to %d", bucket.MaxPageSize))
				return
			}
		}
		after, err := base64.RawURLEncoding.DecodeString(r.FormValue("after"))
		if err != nil {
			writeError(w, http.StatusBadRequest, errors.New("after is not a valid cursor: pass the next field of the previous page"))
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), lookupTimeout)
		defer cancel()
		entries, next, err := bucket.Page(ctx, b, nil, after, limit)
		if errors.Is(err, request.ErrBadRequest) {
			writeError(w, http.StatusBadRequest, err)
			return
		} else if err != nil {
			writeError(w, http.StatusServiceUnavailable, err)
			return
		}
		page := keyPage{Bucket: b.Name(), Keys: make([]keyEntry, len(entries)), Next: base64.RawURLEncoding.EncodeToString(next)}
		for i, c := range entries {
			page.Keys[i] = keyEntry{Key: term.Format(bucket.TermOf(c.Key)), Value: term.Format(term.Raw(c.Entry.Value)), Rev: c.Rev.String(), Ties: tiesOf(c.Entry.Ties)}
		}
		writeJSON(w, http.StatusOK, page)
	}
}

// bucketOf returns the bucket that the request names. If there is none, it responds with 404 and returns nil.
func bucketOf(s *bucket.Store, w http.ResponseWriter, r *http.Request) *bucket.Bucket {
	name := cmp.Or(r.FormValue("bucket"), bucket.DefaultBucket)
	b := s.Bucket(name)
	if b == nil {
		writeError(w, http.StatusNotFound, fmt.Errorf("%w: %q", status.ErrUnknownBucket, name))
	}
	return b
}
