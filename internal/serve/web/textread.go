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
