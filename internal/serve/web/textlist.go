package web

import (
	"context"
	"errors"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// textPage is one page of text keys.
type textPage struct {
	Keys []textEntry `json:"keys"`
	// Next is the last key of the page, or empty if none follows.
	Next string `json:"next"`
	// Count is set only with the parameter count, which lists no keys.
	Count *int `json:"count,omitempty"`
}

// serveTextList adds the ties only on request: a client that validates by the schema of release 0.4
// rejects that field.
func serveTextList(w http.ResponseWriter, r *http.Request, p *params) error {
	prefix := p.text("prefix")
	b, some, limit := p.bucketWith(prefix), bucket.TextKeys(prefix), p.limit()
	withValues, withTies := p.flagUnlessOff("values"), p.flag("ties")
	if p.flag("watch") {
		p.exclude("watch", "limit", "after", "values", "ties", "count", "timeout")
		return p.watchTextKeys(w, b, some)
	}
	if p.flag("count") {
		p.exclude("count", "limit", "after", "values", "ties")
		return p.countKeys(w, b, prefix)
	}
	if !withValues {
		some = some.WithoutValues()
	}
	var after paxos.Key
	if text := p.Get("after"); text != "" && p.err == nil {
		after, p.err = b.Key([]byte(text))
	}
	if p.err != nil {
		return p.err
	}
	held, err := p.account.reserveListing(b)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), p.timeout())
	defer cancel()
	entries, more, err := readTextPage(ctx, b, some, after, limit)
	if err != nil {
		return err
	}
	held.Settle(weightOf(entries))
	var page textPage
	page.Keys, err = p.account.formatTextPage(entries, withValues, withTies)
	if err != nil {
		return err
	}
	if more {
		page.Next = *page.Keys[len(entries)-1].Key
	}
	writeJSON(w, http.StatusOK, page)
	return nil
}

func (a *account) formatTextPage(entries []watch.Event, withValues, withTies bool) (texts []textEntry, err error) {
	if withValues {
		texts, err = a.formatTextEntries(entries...)
	} else {
		for _, e := range entries {
			texts = append(texts, withoutValue(textOfKey(e.Key), e.Entry))
		}
	}
	if withTies {
		for i, e := range entries {
			texts[i].Ties = coord.TiedOf(e.Entry.Ties).Lifetime()
		}
	}
	return texts, err
}

// countKeys responds with the number of all selected keys, so that no client takes that of a page
// for it.
func (p *params) countKeys(w http.ResponseWriter, b *bucket.Bucket, prefix string) error {
	if p.err != nil {
		return p.err
	}
	if _, err := p.account.reserveListing(b); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(p.request.Context(), p.timeout())
	defer cancel()
	count, err := bucket.CountText(ctx, b, prefix)
	if err != nil {
		return explainTimeout(err, "cannot count all keys", "raise timeout")
	}
	writeJSON(w, http.StatusOK, textPage{Count: &count})
	return nil
}

// readTextPage returns the entries that follow a key. If more may follow, the last one can name the
// next page: there is one, and it is not the empty key.
func readTextPage(ctx context.Context, b *bucket.Bucket, some *bucket.Selection, after paxos.Key, limit int) (entries []watch.Event, more bool, _ error) {
	for cursor := []byte(nil); ; {
		found, next, err := bucket.RangePage(ctx, b, some, after, cursor, limit)
		if damaged, isDamaged := errors.AsType[*bucket.DamagedError](err); isDamaged && len(entries) == 0 {
			key := textOfKey(damaged.Keys[0])
			return nil, false, failedPage{withTextKey(err, key), key}
		}
		entries, cursor = append(entries, found...), next
		if err != nil || next == nil || len(entries) > 0 && textOfKey(entries[len(entries)-1].Key) != "" {
			return entries, next != nil, err
		}
	}
}
