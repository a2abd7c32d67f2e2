package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// serveText registers the routes of the text interface, whose keys and values are binaries.
func (s *service) serveText(m router) {
	const reads = "GET, HEAD"
	m.Handle("GET /v1/kv/{key...}", s.route(serveTextGet, "bucket", "stale", "watch"))
	m.Handle("GET /v1/kv", s.route(serveTextList, "bucket", "prefix", "limit", "after", "values", "ties", "count", "timeout", "watch"))
	m.Handle("GET /v1/events", s.route(serveTextEvents, "bucket", "key", "prefix"))
	m.Handle("PUT /v1/kv/{key...}", s.writer(reads, s.route(serveTextSet, "bucket", "ttl", "session", "permanent", "timeout")))
	m.Handle("DELETE /v1/kv/{key...}", s.writer(reads, s.route(serveTextDelete, "bucket", "timeout")))
	m.Handle("DELETE /v1/kv", s.writer(reads, s.route(serveTextDeletePrefix, "bucket", "prefix", "timeout")))
	m.Handle("POST /v1/commit", s.writer("", s.route(serveCommit, "bucket", "terms", "timeout")))
	m.Handle("GET /v1/sessions", s.route(serveListSessions, "bucket", "token_name", "keys", "limit", "after", "timeout"))
	m.Handle("POST /v1/sessions", s.writer(reads, s.route(serveOpenSession, "bucket", "ttl", "timeout")))
	m.Handle("POST /v1/sessions/{id}/renew", s.writer("", s.route(serveRenewSession, "bucket", "timeout")))
	m.Handle("DELETE /v1/sessions/{id}", s.writer("", s.route(serveCloseSession, "bucket", "force", "timeout")))
	m.Handle("POST /v1/locks/{key...}", s.writer("", s.route(serveLock, "bucket", "session", "wait", "timeout")))
	m.Handle("DELETE /v1/locks/{key...}", s.writer("", s.route(serveUnlock, "bucket", "session", "token", "timeout")))
}

func serveTextGet(w http.ResponseWriter, r *http.Request, p *params) error {
	text := p.textKey()
	key, b := []byte(text), p.bucketWith(text)
	if p.flag("watch") {
		p.exclude("watch", "stale")
		return p.watchTextKey(w, b, text)
	}
	q := bucket.Query{Key: key, Stale: p.flag("stale")}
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
	a, err := bucket.ReadUnlessIsolated(ctx, b, q)
	if err != nil {
		return withTextKey(explainAbsence(err, text), text)
	}
	held.Settle(a.Weight())
	if !termfmt.IsBinary(a.Value) && !isHeldOnNode(&a.Entry) {
		return errNotBinary
	}
	w.Header().Add("Vary", "Accept")
	return p.serveBytes(w, &a.Entry, c, holderText, r.Header.Values("Accept"))
}

// serveTextEvents serves the watches of the two reads. OpenAPI cannot give a parameter a type of
// response of its own.
func serveTextEvents(w http.ResponseWriter, _ *http.Request, p *params) error {
	if p.Has("key") {
		p.exclude("key", "prefix")
		key := p.text("key")
		return p.watchTextKey(w, p.bucketWith(key), key)
	}
	prefix := p.text("prefix")
	return p.watchTextKeys(w, p.bucketWith(prefix), bucket.TextKeys(prefix))
}

func (p *params) watchTextKey(w http.ResponseWriter, b *bucket.Bucket, key string) error {
	return p.stream(w, b, (*account).textChangeOf, func() (*bucket.Subscription, error) { return bucket.Subscribe(b, []byte(key)) })
}

func (p *params) watchTextKeys(w http.ResponseWriter, b *bucket.Bucket, some *bucket.Selection) error {
	return p.stream(w, b, (*account).textChangeOf, func() (*bucket.Subscription, error) { return bucket.SubscribeSome(b, some), nil })
}

// explainAbsence adds the key to ErrNotFound, and returns other errors unchanged.
func explainAbsence(err error, key string) error {
	if errors.Is(err, status.ErrNotFound) {
		return fmt.Errorf("%w: the key %.300q has no value", err, key)
	}
	return err
}
