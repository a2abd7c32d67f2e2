package web

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// viewerRights is what the status page may show to a token of the access file. Both fields are
// empty if the page may request /live.
type viewerRights struct {
	Token  string        `json:"token"`
	Scopes []viewerScope `json:"scopes"`
}

// viewerScope is an access.Scope.
type viewerScope struct {
	Bucket string `json:"bucket"`
	Prefix string `json:"prefix"`
}

func serveRights(w http.ResponseWriter, r *http.Request) {
	var rights viewerRights
	if t := tokenOf(r); t != nil && !t.Rights.Allow(readAll) {
		rights.Token = t.Name
		for _, right := range t.Rights {
			if scope := viewerScope(right.Scope); !slices.Contains(rights.Scopes, scope) {
				rights.Scopes = append(rights.Scopes, scope)
			}
		}
	}
	writeJSON(w, http.StatusOK, rights)
}

// pageListKeys is the number of keys that the status page requests at a time.
const pageListKeys = 100

// pageList is a part of the status page's list of keys.
type pageList struct {
	Keys []pageEntry `json:"keys"`
	// Next is the last key, encoded and in base64, or empty if none follows.
	Next string `json:"next"`
}

// pageEntry is an entry for display. Its fields are those of a report.Change.
type pageEntry struct {
	Key       string `json:"key"`
	KeyText   string `json:"keyText"`
	Whole     bool   `json:"whole"`
	Value     string `json:"value"`
	ValueText string `json:"valueText"`
}

// servePageList lists the text keys with a prefix, the keys that begin with a term, or all keys.
// Unlike /v1 it shortens the values, which may be too large for a browser.
func servePageList(w http.ResponseWriter, r *http.Request, p *params) error {
	b, some := p.bucketWith(p.Get("prefix")), p.pageSelection()
	after := p.pageStart(b)
	if p.err != nil {
		return p.err
	}
	held, err := p.account.reserveListing(b)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), defaultTimeout)
	defer cancel()
	entries, next, err := bucket.RangePage(ctx, b, some, after, nil, pageListKeys)
	for err == nil && next != nil && len(entries) == 0 {
		entries, next, err = bucket.RangePage(ctx, b, some, after, next, pageListKeys)
	}
	if damaged, isDamaged := errors.AsType[*bucket.DamagedError](err); isDamaged {
		entries = []watch.Event{{Kind: watch.Damaged, Key: damaged.Keys[0], Entry: damaged.Entry}}
	} else if err != nil {
		return err
	}
	held.Settle(weightOf(entries))
	var list pageList
	if next != nil {
		list.Next = base64.RawURLEncoding.EncodeToString(bucket.TermOf(entries[len(entries)-1].Key))
	}
	err = p.account.format(weightOf(entries), func() (size int) {
		for _, e := range entries {
			shown := pageEntryOf(e)
			list.Keys = append(list.Keys, shown)
			size += len(shown.Key) + len(shown.KeyText) + len(shown.Value) + len(shown.ValueText)
		}
		return size
	})
	if err == nil {
		writeJSON(w, http.StatusOK, list)
	}
	return err
}

func pageEntryOf(e watch.Event) pageEntry {
	key := bucket.TermOf(e.Key)
	shown := pageEntry{KeyText: report.FormatText(key), ValueText: report.FormatText(e.Entry.Value)}
	shown.Key, shown.Whole = report.FormatKey(key)
	if e.Kind == watch.Damaged {
		shown.Value, shown.ValueText = "(damaged: no reachable node has an intact copy)", ""
	} else if shown.ValueText == "" {
		shown.Value = report.FormatValue(key, e.Entry)
	}
	return shown
}

// pageSelection returns the keys that the parameter prefix or term selects, or nil for all.
func (p *params) pageSelection() *bucket.Selection {
	switch {
	case p.Has("prefix"):
		p.exclude("prefix", "term")
		return bucket.TextKeys(p.Get("prefix"))
	case p.Has("term"):
		prefix := p.parseTerm("the prefix", p.Get("term"))
		if p.err != nil {
			return nil
		}
		some, err := bucket.WithPrefix(prefix)
		p.check("the prefix", err)
		return some
	}
	return nil
}

// pageStart returns the key that the parameter after names, or "".
func (p *params) pageStart(b *bucket.Bucket) paxos.Key {
	encoded := p.cursor()
	if p.err != nil || len(encoded) == 0 {
		return ""
	}
	key, err := b.Key(term.Raw(encoded))
	p.check("after", err)
	return key
}
