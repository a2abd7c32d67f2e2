package web

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A Server authenticates each request, and passes its client to the handler in the request's
// context. The handler authorizes a token of the access file by its rights. With other credentials
// a client may read everything, and write with the write token. Without any, it gets no keys.

// readAll is the right to read all keys.
var readAll = access.Right{Level: access.Read}

var (
	errNoToken    = errors.New("the token is missing or wrong: send it as a bearer token, or for a read also as a password")
	errNeedsToken = errors.New("keys, values and profiles need a token, which is missing or wrong: start the node with " +
		"PAXOSKV_HTTP_TOKEN (paxoskv.HTTPToken), and send that as a bearer token or as a password; " +
		"a program that mounts Store.Handler behind its own check passes paxoskv.OwnAuthentication()")
	errUnauthorized = errors.New("the write token is missing or wrong: send it as Authorization: Bearer TOKEN")
	errFromBrowser  = errors.New("the request has an Origin header: web pages may not write, or use /v1/watch")
	errWritesOff    = errors.New("writes and /v1/watch are off: start the node with --http-write-token or --http-access-file, " +
		"or use the option HTTPWriteToken or Store.WritableHandler")
	errNoRight = errors.New("forbidden")
)

// writer returns h for the clients that may write at least something. allowedIfOff are the other
// methods of its path.
func (s *service) writer(allowedIfOff string, h endpoint) endpoint {
	return func(w http.ResponseWriter, r *http.Request) error {
		hasFileToken := tokenOf(r) != nil && bearerToken(r) != ""
		switch {
		case s.writeToken == "" && tokenOf(r) == nil:
			w.Header().Set("Allow", allowedIfOff)
			return errWritesOff
		case !hasFileToken && !isToken(bearerToken(r), s.writeToken): // a browser adds cached passwords and client certificates to a forged request
			return errUnauthorized
		case len(r.Header.Values("Origin")) > 0: // in case a proxy adds the token
			return errFromBrowser
		}
		return h(w, r)
	}
}

// addChallenges adds the authentication schemes that the route of r accepts to the header of a 401.
func addChallenges(h http.Header, r *http.Request) {
	if isChange(r) || r.URL.Path == "/v1/watch" {
		h.Add("WWW-Authenticate", `Bearer realm="PaxosKV writes"`)
		return
	}
	h.Add("WWW-Authenticate", `Basic realm="PaxosKV"`)
	h.Add("WWW-Authenticate", `Bearer realm="PaxosKV"`)
}

// bearerToken returns the bearer token of a request, or "".
func bearerToken(r *http.Request) string {
	scheme, sent, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(sent)
}

// require returns an error if the client of a request lacks a right.
func (s *service) require(r *http.Request, needed access.Right) error {
	switch c := s.senderOf(r); {
	case c.may(needed):
		return nil
	case c.token == nil:
		return s.reject(r, errNeedsToken)
	default:
		return s.reject(r, fmt.Errorf("%w: the access token %s lacks the right %.300s", errNoRight, c.token.Name, needed))
	}
}

// reject logs why the token of a request is not allowed, and returns that error.
func (s *service) reject(r *http.Request, err error) error {
	logRejection(s.store.Driver.Logger(), &s.rejections, r, s.clientOf(r).Name, err)
	return err
}

// logRejection logs a request that lacks a token or a right.
func logRejection(to *slog.Logger, limit *logLimit, r *http.Request, token string, why error) {
	if omitted, ok := limit.admit(token, time.Now()); ok {
		to.Warn("HTTP request rejected", "token", token, "client", r.RemoteAddr, "err", why, "omitted", omitted)
	}
}

// showingKeys returns h, which may show any key, for the clients that may read all of them.
func (s *service) showingKeys(h http.Handler) endpoint {
	return func(w http.ResponseWriter, r *http.Request) error {
		err := s.require(r, readAll)
		if err == nil {
			h.ServeHTTP(w, r)
		}
		return err
	}
}

// describingCluster returns a route with the state of the cluster. A client that may read all keys
// gets withKeys, and one without credentials gets withoutKeys. A token of the access file gets only
// what its rights grant.
func (s *service) describingCluster(withKeys, withoutKeys http.Handler) endpoint {
	return func(w http.ResponseWriter, r *http.Request) error {
		if c := s.senderOf(r); c.token != nil || c.readsAll {
			return s.showingKeys(withKeys)(w, r)
		}
		withoutKeys.ServeHTTP(w, r)
		return nil
	}
}

// bucket returns the bucket that the request names, if the client has a right to all its keys. The
// term routes need that, because their cursors and ties name other keys.
func (p *params) bucket() *bucket.Bucket { return p.bucketWith("") }

// bucketWith returns the bucket that the request names, if the client has a right to the text keys
// with a prefix. The method of the request determines the level.
func (p *params) bucketWith(prefix string) *bucket.Bucket {
	needed := access.Right{Level: access.Write, Scope: access.Scope{Bucket: p.bucketName(), Prefix: prefix}}
	if !isChange(p.request) {
		needed.Level = access.Read
	}
	return p.bucketUnless(p.require(p.request, needed))
}

// bucketWithSomeWrites returns the bucket that the request names, if the client may write to some
// of its keys.
func (p *params) bucketWithSomeWrites() *bucket.Bucket {
	var denied error
	if t := tokenOf(p.request); t != nil && !t.Rights.AllowSome(access.Write, p.bucketName()) {
		denied = p.reject(p.request, fmt.Errorf("%w: the access token %s may not write to the bucket %.300q", errNoRight, t.Name, p.bucketName()))
	}
	return p.bucketUnless(denied)
}

// owner returns the name under which the client's sessions are opened. That of the write token is
// empty.
func (p *params) owner() string {
	if t := tokenOf(p.request); t != nil {
		return t.Name
	}
	return ""
}
