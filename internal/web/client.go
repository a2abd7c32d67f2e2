package web

import (
	"net/http"

	"github.com/paxoskv/paxoskv/internal/access"
	"github.com/paxoskv/paxoskv/internal/coord"
)

// The names of the clients without a token of the access file, whose names have no parentheses.
const (
	// writeClient has the write token.
	writeClient = coord.WriteTokenName
	// otherClient has the read token, a certificate or no valid credentials.
	otherClient = "(other)"
)

// A client is all requests with one token name. The budgets and the metrics count by client.
type client struct {
	name string
	// clients is the number of clients that the node can have, among which each budget is divided.
	clients int
	// token is nil unless the request has a token of the access file.
	token *access.Token
}

// clientKey is the context key of the client that a Server has identified.
type clientKey struct{}

// identify returns the client of a request. tokens may be nil.
func identify(r *http.Request, tokens *access.File, writeToken string) client {
	c := anonymous(tokens)
	c.token = tokens.Find(secretOf(r))
	switch {
	case c.token != nil:
		c.name = c.token.Name
	case isToken(bearerToken(r), writeToken):
		c.name = writeClient
	}
	return c
}

// anonymous returns otherClient.
func anonymous(tokens *access.File) client {
	return client{name: otherClient, clients: tokens.Names() + len([]string{writeClient, otherClient})}
}

// clientOf returns the client of a request, which need not have passed a Server.
func (s *service) clientOf(r *http.Request) client {
	if c, ok := r.Context().Value(clientKey{}).(client); ok {
		return c
	}
	return identify(r, nil, s.writeToken)
}

// tokenOf returns the token of the access file with which a request was authenticated, or nil.
func tokenOf(r *http.Request) *access.Token {
	c, _ := r.Context().Value(clientKey{}).(client)
	return c.token
}
