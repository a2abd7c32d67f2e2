package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// serveWrites registers the term routes that need a token that may write.
func (s *service) serveWrites(m router) {
	const reads = "GET, HEAD"
	m.Handle("PUT /v1/key", s.writer(reads, s.route(servePut, "key", "bucket", "raw", "mutable", "until", "tie", "timeout")))
	m.Handle("DELETE /v1/key", s.writer(reads, s.route(serveDelete, "key", "bucket", "raw", "timeout"))) // with raw, one URL serves all methods
	m.Handle("POST /v1/renew", s.writer("", s.route(serveRenew, "key", "bucket", "until", "timeout")))
	m.Handle("GET /v1/watch", s.writer("", s.route(serveWatch, "key", "prefix", "bucket")))
}

// written is the response to a PUT or a renewal. It omits the value, which may be large.
type written struct {
	Bucket string   `json:"bucket"`
	Key    string   `json:"key"`
	Rev    string   `json:"rev"`
	Since  string   `json:"since"`
	Ties   []string `json:"ties"`
}

// writeEntry responds to a write that has succeeded.
func writeEntry(w http.ResponseWriter, p *params, code int, key term.Raw, a bucket.Answer) error {
	a.Value, p.account.patience = "", maxTimeout
	text, err := p.account.formatEntry(key, &a.Entry)
	if err != nil {
		w.Header().Del("ETag")
		w.Header().Del("Location")
		return status.Indeterminate(err) // a 503 would mean that nothing was changed
	}
	writeJSON(w, code, written{Bucket: p.bucketName(), Key: text.Key, Rev: text.Rev, Since: text.Since, Ties: text.Ties})
	return nil
}

// changed returns the error of a write that has found the entry a, and sets the ETag to that entry.
func changed(w http.ResponseWriter, a bucket.Answer) error {
	setETag(w, a.Rev)
	return fmt.Errorf("%w: the key has the rev %s", errPrecondition, a.Rev)
}

// preconditionError converts the results of a PUT whose condition is false, and returns other
// errors unchanged.
func preconditionError(w http.ResponseWriter, a bucket.Answer, err error) error {
	switch {
	case errors.Is(err, status.ErrChanged):
		return changed(w, a)
	case errors.Is(err, status.ErrNotFound):
		return fmt.Errorf("%w: the key has no value", errPrecondition)
	}
	return err
}

// statusOfWrite returns the status of a PUT that has succeeded, and sets the Location of a new key.
func (p *params) statusOfWrite(w http.ResponseWriter, replaced bool) int {
	if replaced {
		return http.StatusOK
	}
	p.setLocation(w, p.request.URL.EscapedPath())
	return http.StatusCreated
}

func servePut(w http.ResponseWriter, r *http.Request, p *params) error {
	key := p.term("key")
	q := bucket.Query{Key: key}
	p.addTies(&q)
	isRaw, timeout, b := p.flag("raw"), p.timeout(), p.bucket()
	if p.err != nil {
		return p.err
	}
	c, err := writeCondition(r)
	if err != nil {
		return err
	}
	value, err := p.account.readValue(w, r, isRaw, p.store.Driver.Limits().Value)
	if err != nil {
		return err
	}
	q.Value = value
	if _, err := p.account.reserveKey(b, key, len(value)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	a, replaced, err := bucket.WriteIf(ctx, b, q, c)
	if err != nil {
		return preconditionError(w, a, err)
	}
	if isRaw { // RFC 9110, 9.3.4: only if a GET returns the bytes that were sent
		setETag(w, a.Rev)
	}
	return writeEntry(w, p, p.statusOfWrite(w, replaced), key, a)
}

func serveDelete(w http.ResponseWriter, r *http.Request, p *params) error {
	key, b := p.term("key"), p.bucket()
	if p.err != nil {
		return p.err
	}
	c, err := writeCondition(r)
	if err != nil {
		return err
	}
	return p.deleteIf(w, b, key, c)
}

// deleteIf responds with 404 for a key without a value, which takes precedence over the condition
// (RFC 9110, 13.2.1).
func (p *params) deleteIf(w http.ResponseWriter, b *bucket.Bucket, key any, c bucket.Condition) error {
	if _, err := p.account.reserveKey(b, key, 0); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(p.request.Context(), p.timeout())
	defer cancel()
	a, err := bucket.DeleteIf(ctx, b, bucket.Query{Key: key}, c)
	if errors.Is(err, status.ErrChanged) {
		return changed(w, a)
	} else if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// maxRevBytes limits the body of a renewal.
const maxRevBytes = 1024

// serveRenew takes the rev from the body. If-Match would mean the current rev, whereas any rev of
// the tenure is valid here.
func serveRenew(w http.ResponseWriter, r *http.Request, p *params) error {
	key, deadline, timeout, b := p.term("key"), p.deadline(), p.timeout(), p.bucket()
	if p.err != nil {
		return p.err
	}
	if names := slices.DeleteFunc(conditionalHeaders(r.Header), isUnmodifiedSince); len(names) > 0 {
		return badRequest("a renewal takes no %.40s: send the rev as the body", names[0])
	}
	content, _, err := p.account.readBody(w, r, maxRevBytes)
	if err != nil {
		return err
	}
	rev, err := parseRev(string(content))
	if err != nil {
		return badRequest("the body must be a rev or an ETag of the entry: %v", err)
	}
	if _, err := p.account.reserveKey(b, key, 0); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	a, err := bucket.Extend(ctx, b, bucket.Query{Key: key}, rev, deadline)
	if err != nil {
		return err
	}
	setETag(w, a.Rev)
	return writeEntry(w, p, http.StatusOK, key, a)
}
