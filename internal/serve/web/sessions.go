package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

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
	s, err := p.sessions.open(ctx, p.account.client, b, func() (*coord.Session, error) {
		return coord.OpenSession(ctx, b, p.owner(), ttl)
	})
	if err == nil {
		p.setLocation(w, "/v1/sessions/"+s.ID)
		writeJSON(w, http.StatusCreated, stateOf(s))
	}
	return err
}

func serveRenewSession(w http.ResponseWriter, r *http.Request, p *params) error {
	return p.inSession(coord.RecallSession, r.PathValue("id"), func(ctx context.Context, s *coord.Session) error {
		err := s.Renew(ctx)
		if err == nil {
			writeJSON(w, http.StatusOK, stateOf(s))
		}
		return err
	})
}

func serveCloseSession(w http.ResponseWriter, r *http.Request, p *params) error {
	if p.flag("force") {
		return p.endSession(w, r.PathValue("id"))
	}
	return p.inSession(coord.FindSession, r.PathValue("id"), func(ctx context.Context, s *coord.Session) error {
		err := s.Close(ctx)
		if err == nil {
			p.onSessionClosed(w, s.ID)
		}
		return err
	})
}

// endSession closes a session of any token. A client with its right can erase the session's key
// through the term routes too.
func (p *params) endSession(w http.ResponseWriter, id string) error {
	b := p.bucket()
	p.rejectConditions()
	if p.err != nil {
		return p.err
	}
	ctx, cancel := context.WithTimeout(p.request.Context(), p.timeout())
	defer cancel()
	if err := coord.EndSession(ctx, b, id); err != nil {
		return err
	}
	p.store.Driver.Logger().Info("HTTP session ended by force", "session", id, "bucket", b.Name(), "token", p.account.client.Name)
	p.onSessionClosed(w, id)
	return nil
}

// onSessionClosed releases the claim of a session that the request has closed, and responds.
func (p *params) onSessionClosed(w http.ResponseWriter, id string) {
	p.sessions.forget(p.bucketName(), id)
	w.WriteHeader(http.StatusNoContent)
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
