package web

import (
	"net/http"

	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// The names of the clients without a token of the access file, whose names have no parentheses.
const (
	// writeClient has the write token.
	writeClient = coord.WriteTokenName
	// otherClient has the read token, a certificate or no valid credentials.
	otherClient = "(other)"
)

// A client is the sender of a request. The budgets and the metrics count by its name.
type client struct {
	budget.Client
	// token is nil unless the request has a token of the access file.
	token *access.Token
	// readsAll reports that the client has other credentials, which allow it to read all keys.
	readsAll bool
}

// clientKey is the context key of the client that a Server has identified.
type clientKey struct{}

// identify returns the client of a request. tokens may be nil.
func identify(r *http.Request, tokens *access.File, a Access) client {
	secret := secretOf(r)
	c := client{Client: anonymous(tokens), token: tokens.Find(secret)}
	if c.token != nil {
		c.Name = c.token.Name
		return c
	}
	if isToken(bearerToken(r), a.WriteToken) {
		c.Name = writeClient
	}
	// On a program's own server, a certificate may be from any CA.
	hasCertificate := a.TLS != nil && r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	c.readsAll = hasCertificate || isToken(secret, a.Token) || isToken(secret, a.WriteToken) || isToken(secret, a.PageToken)
	return c
}

// anonymous returns otherClient.
func anonymous(tokens *access.File) budget.Client {
	return budget.Client{Name: otherClient, Clients: tokens.Names() + len([]string{writeClient, otherClient})}
}

// senderOf returns the client of a request, which need not have passed a Server.
func (s *service) senderOf(r *http.Request) client {
	if c, ok := r.Context().Value(clientKey{}).(client); ok {
		return c
	}
	c := identify(r, nil, Access{WriteToken: s.writeToken})
	c.readsAll = c.readsAll || s.hasOwnAuthentication
	return c
}

// clientOf returns the client of a request as the budgets count it.
func (s *service) clientOf(r *http.Request) budget.Client { return s.senderOf(r).Client }

// readsAll reports whether the client of a request may read all keys.
func (s *service) readsAll(r *http.Request) bool { return s.senderOf(r).may(readAll) }

// may reports whether the client has a right. For a write, service.writer has checked a client that
// has no token of the access file.
func (c client) may(needed access.Right) bool {
	return c.readsAll || c.token != nil && c.token.Rights.Allow(needed)
}

// tokenOf returns the token of the access file with which a request was authenticated, or nil.
func tokenOf(r *http.Request) *access.Token {
	c, _ := r.Context().Value(clientKey{}).(client)
	return c.token
}
