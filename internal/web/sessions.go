package web

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/coord"
	"github.com/paxoskv/paxoskv/internal/status"
)

// maxSessions is the number of live sessions from which a handler opens no further one. Tests lower it.
var maxSessions = 16384

// sessionCount counts the sessions that a handler has opened, until they expire. It knows only of the renewals and the
// closings that it serves itself. The zero value is ready for use.
type sessionCount struct {
	mu        sync.Mutex
	deadlines map[string]time.Time
	// opening counts the sessions that have been admitted, and have no ID yet.
	opening int
}

// open calls start unless there are too many sessions, and counts the one that it returns.
func (c *sessionCount) open(start func() (*coord.Session, error)) (*coord.Session, error) {
	if !c.admit() {
		return nil, fmt.Errorf("%w: the node has opened %d sessions that are still live; close some, or use another node", status.ErrBusy, maxSessions)
	}
	s, err := start()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opening--
	if err == nil {
		c.deadlines[s.ID] = time.Now().Add(s.TTL)
	}
	return s, err
}

func (c *sessionCount) admit() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.deadlines == nil {
		c.deadlines = make(map[string]time.Time)
	}
	if len(c.deadlines)+c.opening >= maxSessions {
		now := time.Now()
		maps.DeleteFunc(c.deadlines, func(_ string, deadline time.Time) bool { return deadline.Before(now) })
	}
	if len(c.deadlines)+c.opening >= maxSessions {
		return false
	}
	c.opening++
	return true
}

// expireIn sets the remaining time of a session, if it is counted.
func (c *sessionCount) expireIn(id string, left time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, counted := c.deadlines[id]; counted {
		c.deadlines[id] = time.Now().Add(left)
	}
}

// sessionState is the response to the opening or the renewal of a session.
type sessionState struct {
	ID  string `json:"id"`
	TTL int64  `json:"ttl_ms"`
}

func stateOf(s *coord.Session) sessionState { return sessionState{s.ID, s.TTL.Milliseconds()} }

func serveOpenSession(w http.ResponseWriter, r *http.Request, p *params) error {
	b, ttl := p.bucketWithSomeWrites(), p.duration("ttl")
	if p.err != nil {
		return p.err
	}
	ctx, cancel := context.WithTimeout(r.Context(), p.timeout())
	defer cancel()
	s, err := p.sessions.open(func() (*coord.Session, error) { return coord.OpenSession(ctx, b, p.owner(), ttl) })
	if err == nil {
		writeJSON(w, http.StatusCreated, stateOf(s))
	}
	return err
}

func serveRenewSession(w http.ResponseWriter, r *http.Request, p *params) error {
	return p.inSession(coord.RecallSession, r.PathValue("id"), func(ctx context.Context, s *coord.Session) error {
		err := s.Renew(ctx)
		if err == nil {
			p.sessions.expireIn(s.ID, s.TTL)
			writeJSON(w, http.StatusOK, stateOf(s))
		}
		return err
	})
}

func serveCloseSession(w http.ResponseWriter, r *http.Request, p *params) error {
	return p.inSession(coord.FindSession, r.PathValue("id"), func(ctx context.Context, s *coord.Session) error {
		err := s.Close(ctx)
		if err == nil {
			p.sessions.expireIn(s.ID, 0)
			w.WriteHeader(http.StatusNoContent)
		}
		return err
	})
}

// A sessionFinder is coord.FindSession or coord.RecallSession.
type sessionFinder func(ctx context.Context, b *bucket.Bucket, id, owner string) (*coord.Session, error)

// inSession calls serve with a session of the client, unless the request has an error.
func (p *params) inSession(find sessionFinder, id string, serve func(context.Context, *coord.Session) error) error {
	b := p.bucketWithSomeWrites()
	p.rejectConditions()
	if p.err != nil {
		return p.err
	}
	ctx, cancel := context.WithTimeout(p.request.Context(), p.timeout())
	defer cancel()
	s, err := p.findSession(ctx, find, b, id)
	if err != nil {
		return err
	}
	return serve(ctx, s)
}

func (p *params) findSession(ctx context.Context, find sessionFinder, b *bucket.Bucket, id string) (*coord.Session, error) {
	s, err := find(ctx, b, id, p.owner())
	return s, p.rejectForeignSession(err)
}

// rejectForeignSession logs and converts ErrForeignSession, and returns other errors unchanged.
func (p *params) rejectForeignSession(err error) error {
	if errors.Is(err, coord.ErrForeignSession) {
		return p.reject(p.request, fmt.Errorf("%w: %w", errNoRight, err))
	}
	return err
}
