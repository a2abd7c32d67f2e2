package store

import (
	"errors"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/lib"

	"github.com/paxoskv/paxoskv/internal/status"
)

// Deliver sends a term of about that many bytes to a process, without waiting. The returned
// channel gets a value once the term has left. A caller that waits for it before it sends
// more never uses more room in an outbox than one message. The value is ErrBusy if there
// is no room, and ErrClosed if the process has ended or its node is not connected.
// Whether the term arrives on another node is not known.
func (s *Store) Deliver(to etf.Pid, term etf.Term, bytes int) <-chan error {
	s.state.RLock()
	l, p := s.links[string(to.Node)], s.server()
	s.state.RUnlock()
	sent := make(chan error, 1)
	switch {
	case string(to.Node) == s.name && p != nil:
		sent <- undelivered(s.sendHere(p, to, term))
	case l == nil:
		sent <- status.ErrClosed
	case !l.push(bytes, func() { l.posts = append(l.posts, post{to, term, sent}) }):
		sent <- status.ErrBusy
	}
	return sent
}

func undelivered(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, lib.ErrProcessUnknown), errors.Is(err, lib.ErrProcessIncarnation), errors.Is(err, status.ErrClosed):
		return status.ErrClosed
	}
	return status.ErrBusy // or the cluster service is restarting
}

// Linked says whether a node is connected, or is this one.
func (s *Store) Linked(node string) bool {
	s.state.RLock()
	defer s.state.RUnlock()
	return node == s.name || s.links[node] != nil
}

// end tells whoever waits for a post whether it has left.
func (p post) end(err error) {
	if p.sent != nil {
		p.sent <- undelivered(err)
	}
}

// drop ends posts that will not leave.
func drop(posts []post) {
	for _, p := range posts {
		p.end(status.ErrClosed)
	}
}
