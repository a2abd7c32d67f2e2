package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// writer serves the requests that change a key.
type writer struct {
	store  *bucket.Store
	bodies bodyBudget
}

// serveWrites registers the routes that need the write token. They are off if it is blank.
func serveWrites(m *http.ServeMux, s *bucket.Store, token string) {
	token = strings.TrimSpace(token)
	wr := &writer{store: s, bodies: bodyBudget{limit: int64(s.Limits().UnderWay)}}
	for _, route := range []struct {
		pattern, allowedIfOff string
		serve                 endpoint
	}{
		{"PUT /v1/key", "GET, HEAD", wr.put},
		{"DELETE /v1/key", "GET, HEAD", wr.delete},
		{"POST /v1/renew", "", wr.renew},
		{"GET /v1/watch", "", (&watches{store: s}).serve},
	} {
		m.Handle(route.pattern, endpoint(func(w http.ResponseWriter, r *http.Request) error {
			switch {
			case token == "":
				w.Header().Set("Allow", route.allowedIfOff)
				return errWritesOff
			case !hasBearerToken(r, token): // a browser adds cached passwords and client certificates to a forged request
				w.Header().Set("WWW-Authenticate", `Bearer realm="PaxosKV writes"`)
				return errUnauthorized
			case len(r.Header.Values("Origin")) > 0: // in case a proxy adds the token
				return errFromBrowser
			}
			return route.serve(w, r)
		}))
	}
}

// written is the response to a PUT or a renewal. It omits the value, which may be large.
type written struct {
	Bucket string   `json:"bucket"`
	Key    string   `json:"key"`
	Rev    string   `json:"rev"`
	Since  string   `json:"since"`
	Ties   []string `json:"ties"`
}

func writeEntry(w http.ResponseWriter, code int, b *bucket.Bucket, key any, a bucket.Answer) {
	writeJSON(w, code, written{Bucket: b.Name(), Key: term.Format(key), Rev: a.Rev.String(), Since: a.Since().String(), Ties: tiesOf(a.Ties)})
}

// requiredCondition returns the precondition of a write. Without one, a client would overwrite a lock by accident.
func requiredCondition(r *http.Request) (bucket.Condition, error) {
	c, err := conditionOf(r)
	if err == nil && c == (bucket.Condition{}) {
		err = errUnconditional
	}
	return c, err
}

// changed returns the error of a write that has found the entry a, and sets the ETag to that entry.
func changed(w http.ResponseWriter, a bucket.Answer) error {
	setETag(w, a.Rev)
	return fmt.Errorf("%w: the key has the rev %s", errPrecondition, a.Rev)
}

func (wr *writer) put(w http.ResponseWriter, r *http.Request) error {
	p := strictParams(r, "key", "bucket", "raw", "mutable", "until", "tie", "timeout")
	q := bucket.Query{Key: p.term("key")}
	p.addTies(&q)
	isRaw, timeout, b := p.flag("raw"), p.timeout(), p.bucket(wr.store)
	if p.err != nil {
		return p.err
	}
	c, err := requiredCondition(r)
	if err != nil {
		return err
	}
	in := body{budget: &wr.bodies}
	defer in.release()
	content, err := in.readAll(w, r, wr.store.Limits().Value)
	if err != nil {
		return err
	}
	if isRaw {
		q.Value = content
	} else if q.Value, err = term.Parse(string(content)); err != nil {
		return badRequest("the body is not an Erlang term: %v; add the parameter raw to store it as it is", err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	a, replaced, err := bucket.WriteIf(ctx, b, q, c)
	switch {
	case errors.Is(err, status.ErrChanged):
		return changed(w, a)
	case errors.Is(err, status.ErrNotFound):
		return fmt.Errorf("%w: the key has no value", errPrecondition)
	case err != nil:
		return err
	}
	code := http.StatusCreated
	if replaced {
		code = http.StatusOK
	}
	if isRaw { // RFC 9110, 9.3.4: only if a GET returns the bytes that were sent
		setETag(w, a.Rev)
	}
	writeEntry(w, code, b, q.Key, a)
	return nil
}

// delete responds with 404 for a key without a value, which takes precedence over the condition (RFC 9110, 13.2.1).
func (wr *writer) delete(w http.ResponseWriter, r *http.Request) error {
	p := strictParams(r, "key", "bucket", "raw", "timeout") // raw has no effect, so that one URL serves all methods
	key, timeout, b := p.term("key"), p.timeout(), p.bucket(wr.store)
	if p.err != nil {
		return p.err
	}
	c, err := requiredCondition(r)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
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

// renew takes the rev from the body. If-Match would mean the current rev, whereas any rev of the tenure is valid here.
func (wr *writer) renew(w http.ResponseWriter, r *http.Request) error {
	p := strictParams(r, "key", "bucket", "until", "timeout")
	key, until, timeout, b := p.term("key"), p.until(), p.timeout(), p.bucket(wr.store)
	if p.err != nil {
		return p.err
	}
	if c, err := conditionOf(r); err != nil || c != (bucket.Condition{}) {
		return badRequest("a renewal takes no If-Match or If-None-Match: send the rev as the body")
	}
	in := body{budget: &wr.bodies}
	defer in.release()
	content, err := in.readAll(w, r, maxRevBytes)
	if err != nil {
		return err
	}
	rev, err := paxos.ParseRev(strings.Trim(string(content), "\" \t\r\n"))
	if err != nil {
		return badRequest("the body must be a rev or an ETag of the entry: %v", err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	a, err := bucket.RenewEntry(ctx, b, bucket.Query{Key: key}, rev, until)
	if err == nil {
		setETag(w, a.Rev)
		writeEntry(w, http.StatusOK, b, key, a)
	}
	return err
}
