package web

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"net/http"
	"strings"

	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/internal/serve/web/page"
)

// guard returns h for the requests that the listener admits and that are authenticated. It passes
// their client in the context, and cancels that when the client's token is revoked.
func (s *Server) guard(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		by := identify(r, s.tokens, s.access)
		ctx := context.WithValue(r.Context(), clientKey{}, by)
		if by.token != nil {
			var cancel context.CancelCauseFunc
			ctx, cancel = context.WithCancelCause(ctx)
			defer cancel(nil)
			defer context.AfterFunc(by.token.Valid, func() { cancel(access.ErrRevoked) })()
		}
		w, r = paced(w), r.WithContext(ctx)
		release, err := s.listener.Admit(w, r, by.Client)
		defer release()
		if err = cmp.Or(s.authenticate(r, by), err); err != nil {
			s.refuse(w, r, err)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// authenticate rejects a client without credentials if the server is private. On other servers, the
// handler keeps keys and values from such a client.
func (s *Server) authenticate(r *http.Request, by client) error {
	isLinkedFile := s.access.PageToken != "" && page.HasFile(r.URL.Path)
	if by.token != nil || by.readsAll || !s.isPrivate() || isHealthProbe(r) || isLinkedFile {
		return nil
	}
	if secretOf(r) != "" { // a browser first sends none
		logRejection(s.logger, &s.rejections, r, "unknown", errUnknownToken)
	}
	return errNoToken
}

var errUnknownToken = errors.New("the access token is wrong, or was revoked")

// secretOf returns the bearer token of a request, or else its password.
func secretOf(r *http.Request) string {
	_, password, _ := r.BasicAuth()
	return cmp.Or(bearerToken(r), strings.TrimSpace(password))
}

// isToken compares in constant time. Nothing matches an empty token.
func isToken(sent, token string) bool {
	return token != "" && subtle.ConstantTimeCompare([]byte(sent), []byte(token)) == 1
}

// isHealthProbe reports whether r is a plain liveness or readiness probe. These need no token,
// because orchestrators and load balancers often cannot send one.
func isHealthProbe(r *http.Request) bool {
	return withoutCacheBusters(r.URL.RawQuery) == "" && (r.URL.Path == "/livez" || r.URL.Path == "/readyz")
}
