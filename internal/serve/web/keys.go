package web

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// keyPage is the response of /v1/keys: one page of a bucket's keys.
type keyPage struct {
	Bucket string     `json:"bucket"`
	Keys   []keyEntry `json:"keys"`
	// Next is the cursor of the next page; empty after the last.
	Next string `json:"next"`
}

func serveKeys(w http.ResponseWriter, r *http.Request, p *params) error {
	b, some, limit, cursor := p.bucket(), p.prefix(), p.limit(), p.cursor()
	sorted, after := p.flag("sorted") || p.Has("start_after"), p.startAfter(b)
	if p.err != nil {
		return p.err
	}
	held, err := p.account.reserveListing(b)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), defaultTimeout)
	defer cancel()
	var entries []watch.Event
	var next []byte
	if sorted {
		entries, next, err = bucket.RangePage(ctx, b, some, after, cursor, limit)
	} else {
		entries, next, err = bucket.Page(ctx, b, some, cursor, limit)
	}
	if err != nil {
		return failedPage{err, base64.RawURLEncoding.EncodeToString(next)}
	}
	weight := weightOf(entries)
	held.Settle(weight)
	page := keyPage{Bucket: b.Name(), Keys: make([]keyEntry, len(entries)), Next: base64.RawURLEncoding.EncodeToString(next)}
	err = p.account.format(weight, func() (size int) {
		for i, e := range entries {
			page.Keys[i] = keyEntryOf(bucket.TermOf(e.Key), e.Entry)
			size += page.Keys[i].size()
		}
		return size
	})
	if err == nil {
		writeJSON(w, http.StatusOK, page)
	}
	return err
}

func weightOf(entries []watch.Event) (weight int) {
	for _, e := range entries {
		weight += len(e.Key) + e.Entry.Weight()
	}
	return weight
}

// startAfter returns the key of the optional parameter start_after, or "".
func (p *params) startAfter(b *bucket.Bucket) paxos.Key {
	if !p.Has("start_after") {
		return ""
	}
	encoded := p.term("start_after")
	if p.err != nil {
		return ""
	}
	key, err := b.Key(encoded)
	p.check("start_after", err)
	return key
}

// prefix returns the keys that the optional parameter prefix selects, or nil for all.
func (p *params) prefix() *bucket.Selection {
	if !p.Has("prefix") {
		return nil
	}
	prefix := p.term("prefix")
	some, err := bucket.WithPrefix(prefix)
	if err == nil && !termfmt.IsSequence(prefix) {
		err = errors.New("only a string, binary, tuple or list begins other keys; put text in quotes, as in %22a/b%22")
	}
	p.check("prefix", err)
	return some
}

// limit returns the maximum number of keys on the page.
func (p *params) limit() int {
	if !p.Has("limit") {
		return bucket.MaxPageSize
	}
	limit, err := strconv.Atoi(p.Get("limit"))
	if err != nil || limit < 1 || limit > bucket.MaxPageSize {
		p.check("limit", fmt.Errorf("it must be a number from 1 to %d", bucket.MaxPageSize))
	}
	return limit
}

// cursor returns the position after which the page starts.
func (p *params) cursor() []byte {
	after, err := base64.RawURLEncoding.DecodeString(p.Get("after"))
	if err != nil {
		p.check("after", errors.New("pass the next field of the previous page"))
	}
	return after
}
