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
}

// clientKey is the context key of the client that a Server has identified.
type clientKey struct{}

// identify returns the client of a request. tokens may be nil.
func identify(r *http.Request, tokens *access.File, writeToken string) client {
	c := client{Client: anonymous(tokens), token: tokens.Find(secretOf(r))}
	switch {
	case c.token != nil:
		c.Name = c.token.Name
	case isToken(bearerToken(r), writeToken):
		c.Name = writeClient
	}
	return c
}

// anonymous returns otherClient.
func anonymous(tokens *access.File) budget.Client {
	return budget.Client{Name: otherClient, Clients: tokens.Names() + len([]string{writeClient, otherClient})}
}

// clientOf returns the client of a request, which need not have passed a Server.
func (s *service) clientOf(r *http.Request) budget.Client {
	if c, ok := r.Context().Value(clientKey{}).(client); ok {
		return c.Client
	}
	return identify(r, nil, s.writeToken).Client
}

// tokenOf returns the token of the access file with which a request was authenticated, or nil.
func tokenOf(r *http.Request) *access.Token {
	c, _ := r.Context().Value(clientKey{}).(client)
	return c.token
}
