package web

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/paxoskv/paxoskv/internal/serve/access"
)

// guard returns h for the requests that the listener admits and that are authenticated. It passes
// their client in the context, and cancels that when the client's token is revoked.
func (s *Server) guard(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		by := identify(r, s.tokens, s.access.WriteToken)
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

// authenticate applies the rules that Access describes.
func (s *Server) authenticate(r *http.Request, by client) error {
	switch secret := secretOf(r); {
	case by.Name != otherClient, isToken(secret, s.access.Token):
	case r.TLS != nil && len(r.TLS.VerifiedChains) > 0, s.access.takesTokens() && isHealthProbe(r):
	case s.access.takesTokens():
		if secret != "" { // a browser first sends none
			logRejection(s.logger, &s.rejections, r, "unknown", errUnknownToken)
		}
		return errNoToken
	case !s.loopback:
		return fmt.Errorf("%w: a client certificate is required", errNoRight)
	case !isLiteralHost(r.Host) && r.TLS == nil: // a browser checks the name of a certificate
		return fmt.Errorf("%w: without an access token, the Host header must be localhost or an IP address", errNoRight)
	}
	return nil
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

// isLiteralHost reports whether a Host header is an IP address, localhost or empty. Any other name
// may be a DNS rebinding attack through the user's browser. An empty header is safe: HTTP/1.0
// allows it, but browsers always send one.
func isLiteralHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return host == "" || strings.EqualFold(host, "localhost") || net.ParseIP(strings.Trim(host, "[]")) != nil
}
