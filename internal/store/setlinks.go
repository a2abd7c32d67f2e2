package store

import (
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/peers"
)

// Links is the value under LinksKey in the environment of a process.
type Links any

// LinksKey is the key of the node's network stack in the environment of its processes.
const LinksKey = dist.EnvKey

// SetLinks is SetTransport for such a value.
func (s *Store) SetLinks(l Links) {
	if t, ok := l.(peers.Transport); ok {
		s.SetTransport(t)
	} else if w, ok := l.(*dist.Wire); ok {
		s.SetTransport(peers.Dist{Wire: w})
	}
}
