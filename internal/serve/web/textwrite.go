package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/term"
)

func serveTextSet(w http.ResponseWriter, r *http.Request, p *params) error {
	text := p.textKey()
	q, b, isPermanent := bucket.Query{Key: []byte(text), Text: true}, p.bucketWith(text), p.flag("permanent")
	if p.Has("ttl") {
		p.exclude("ttl", "session")
		q.Expire(bucket.After(p.duration("ttl")))
	}
	if isPermanent {
		p.exclude("permanent", "ttl", "session")
	}
	c := p.optionalCondition()
	if p.err != nil {
		return p.err
	}
	value, err := p.readTextValue(w, b, q.Key)
	if err != nil {
		return err
	}
	q.Value = value
	ctx, cancel := context.WithTimeout(r.Context(), p.timeout())
	defer cancel()
	var a bucket.Answer
	var replaced bool
	if isPermanent {
		a, replaced, err = setPermanent(ctx, b, q, c)
	} else {
		a, replaced, err = p.setInSession(ctx, b, q, c)
	}
	if err != nil {
		return explainSet(preconditionError(w, a, err), text)
	}
	writeTextEntry(w, p.statusOfWrite(w, replaced), text, &a.Entry, p.Has("ttl") || p.Has("session"))
	return nil
}

// explainSet returns the error of a set in the terms of the text routes.
func explainSet(err error, key string) error {
	if errors.Is(err, status.ErrLocked) {
		return fmt.Errorf("%w: cannot set %.300q: it has a holder or a deadline; send the key's session, a ttl if it has a deadline, "+
			"or its ETag in If-Match", status.ErrLocked, key)
	}
	return withTextKey(err, key)
}

// readTextValue returns the body as a binary, and claims the memory for writing it to a key.
func (p *params) readTextValue(w http.ResponseWriter, b *bucket.Bucket, key any) (term.Raw, error) {
	value, err := p.account.readValue(w, p.request, true, p.store.Driver.Limits().Value)
	if err == nil {
		_, err = p.account.reserveKey(b, key, len(value))
	}
	return value, err
}

// setPermanent creates a permanent key. existed reports that the key had the same value.
func setPermanent(ctx context.Context, b *bucket.Bucket, q bucket.Query, c bucket.Condition) (a bucket.Answer, existed bool, err error) {
	switch {
	case c == bucket.Condition{}:
		a, err = bucket.SetPermanent(ctx, b, q)
		return a, !a.Created, err
	case c.In != nil || !c.NotIn.All:
		return a, false, badRequest("a permanent key replaces no entry: send If-None-Match: *, or no condition")
	}
	return bucket.WriteIf(ctx, b, q, c)
}

// setInSession is bucket.Set with a tie to the session that the request names, if it names one.
func (p *params) setInSession(ctx context.Context, b *bucket.Bucket, q bucket.Query, c bucket.Condition) (bucket.Answer, bool, error) {
	if !p.Has("session") {
		return bucket.Set(ctx, b, q, c)
	}
	session, err := p.findSession(ctx, coord.RecallSession, b, p.Get("session"))
	if err != nil {
		return bucket.Answer{}, false, err
	}
	q.Tie(session.Tie())
	a, replaced, err := bucket.Set(ctx, b, q, c)
	return a, replaced, session.Explain(ctx, err)
}

// optionalCondition is writeCondition for a request that needs none.
func (p *params) optionalCondition() bucket.Condition {
	if len(conditionalHeaders(p.request.Header)) == 0 {
		return bucket.Condition{}
	}
	c, err := writeCondition(p.request)
	if errors.Is(err, errUnconditional) {
		err = badRequest(`the condition %.40s is not supported: send If-Match: "REV"`, conditionalHeaders(p.request.Header)[0])
	}
	if p.err == nil {
		p.err = err
	}
	return c
}

// rejectConditions is for a change that evaluates no condition, which a client may believe to
// protect it.
func (p *params) rejectConditions() {
	if names := conditionalHeaders(p.request.Header); len(names) > 0 && p.err == nil {
		p.err = badRequest("this request takes no %.40s: omit the header", names[0])
	}
}

func serveTextDelete(w http.ResponseWriter, _ *http.Request, p *params) error {
	text := p.textKey()
	b, c := p.bucketWith(text), p.optionalCondition()
	if p.err != nil {
		return p.err
	}
	return withTextKey(explainAbsence(p.deleteIf(w, b, []byte(text), c), text), text)
}

// deletion is the response to a deletion by prefix.
type deletion struct {
	Deleted int `json:"deleted"`
	Kept    int `json:"kept"`
}

func serveTextDeletePrefix(w http.ResponseWriter, r *http.Request, p *params) error {
	p.required("prefix")
	prefix := p.text("prefix")
	b := p.bucketWith(prefix)
	p.rejectConditions()
	if p.err != nil {
		return p.err
	}
	if _, err := p.account.reserveListing(b); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), p.timeout())
	defer cancel()
	count, err := bucket.DeletePrefix(ctx, b, []byte(prefix))
	if err == nil {
		writeJSON(w, http.StatusOK, deletion(count))
	}
	return err
}
