package web

import (
	"context"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

// sessionPage is one page of the sessions of a bucket.
type sessionPage struct {
	Sessions []listedSession `json:"sessions"`
	// Next is the last ID of the page, or empty if none follows.
	Next string `json:"next"`
}

type listedSession struct {
	ID        string `json:"id"`
	TokenName string `json:"token_name"`
	TTL       int64  `json:"ttl_ms"`
	Remaining int64  `json:"remaining_ms"`
	// KeyCount is nil if the request omits the keys. Keys has text keys, and TermKeys the others in
	// Erlang syntax.
	KeyCount *int     `json:"key_count,omitempty"`
	Keys     []string `json:"keys,omitempty"`
	TermKeys []string `json:"term_keys,omitempty"`
}

// serveListSessions needs a right to the whole bucket, because it shows the keys of every token.
func serveListSessions(w http.ResponseWriter, r *http.Request, p *params) error {
	b, limit, withKeys := p.bucket(), p.limit(), p.flagUnlessOff("keys")
	if p.err != nil {
		return p.err
	}
	held, err := p.account.reserveListing(b)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), p.timeout())
	defer cancel()
	sessions, more, err := coord.ListSessions(ctx, b, p.Get("token_name"), p.Get("after"), limit)
	if err == nil && withKeys {
		err = explainTimeout(coord.FindSessionKeys(ctx, b, sessions),
			"cannot scan the bucket for the keys of the sessions", "raise timeout, or add keys=false")
	}
	if err != nil {
		return err
	}
	page, keyBytes := sessionPage{Sessions: make([]listedSession, len(sessions))}, 0
	if more {
		page.Next = sessions[len(sessions)-1].ID
	}
	for _, s := range sessions {
		for _, key := range s.Keys {
			keyBytes += len(key)
		}
	}
	held.Settle(keyBytes + len(sessions)*paxos.MinWeight)
	err = p.account.format(keyBytes, func() int {
		for i, s := range sessions {
			page.Sessions[i] = listedSessionOf(b, s, withKeys)
		}
		return textFactor * keyBytes
	})
	if err == nil {
		writeJSON(w, http.StatusOK, page)
	}
	return err
}

func listedSessionOf(b *bucket.Bucket, s coord.ListedSession, withKeys bool) listedSession {
	listed := listedSession{ID: s.ID, TokenName: s.TokenName, TTL: s.TTL.Milliseconds(), Remaining: s.Remaining.Milliseconds()}
	if withKeys {
		listed.KeyCount = &s.KeyCount
	}
	for _, key := range s.Keys {
		if allTextKeys.Has(string(key[len(b.Prefix()):])) {
			listed.Keys = append(listed.Keys, textOfKey(key))
		} else {
			listed.TermKeys = append(listed.TermKeys, term.FormatStrict(bucket.TermOf(key)))
		}
	}
	return listed
}

var allTextKeys = bucket.TextKeys("")
