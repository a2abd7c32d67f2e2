package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/actors/learner"
	"github.com/paxoskv/paxoskv/internal/ergofix"
	"github.com/paxoskv/paxoskv/internal/store"
)

// Session is something that keys of this program can be tied to: a small process of the
// node.
//
//	session, err := kv.NewSession(ctx)
//	...
//	_, err = kv.Put(ctx, "worker 7", address, paxoskv.TiedToPID(session.PID()))
//
// The keys are erased when the session is closed, when the program ends, or when a quorum
// of members has lost the connection to its node. There is no time to live, and nothing
// to renew.
type Session struct {
	on  *store.Store
	pid etf.Pid
	ctx context.Context
	end context.CancelCauseFunc
}

// NewSession starts a session once a quorum is connected to this node itself. The session does not end
// with ctx.
func (s *Store) NewSession(ctx context.Context) (*Session, error) {
	if err := s.waitForQuorum(ctx, (*store.Store).Quorum); err != nil {
		return nil, err
	}
	b, err := s.findBucket(ctx)
	if err != nil {
		return nil, err
	}
	session := &Session{on: b.Store()}
	session.ctx, session.end = context.WithCancelCause(context.WithoutCancel(ctx))
	cut := learner.NextCut(b)
	p, err := b.Store().Node().Spawn("", ergofix.IdleOptions, &ergofix.Idle{End: session.ctx.Done(), Cut: cut.Over(), Ended: func(pid etf.Pid) {
		session.end(session.whyEnded(cut.Err())) // before anybody else can have its keys
		session.on.ProcessEnded(pid)
		cut.Leave()
	}})
	if err != nil {
		cut.Leave()
		return nil, fmt.Errorf("%w: no process for a session: %w", ErrClosed, err)
	}
	session.pid = p.Self()
	return session, nil
}

// whyEnded is why the process of a session ends that was not closed.
func (s *Session) whyEnded(cut error) error {
	switch {
	case cut != nil:
		return cut
	case s.on.Over():
		return ErrClosed
	}
	return fmt.Errorf("%w: the process of the session was ended", ErrErased)
}

// PID is the process of the session, for TiedToPID and HeldBy.
func (s *Session) PID() etf.Pid { return s.pid }

// beside says whether the same start of the node has put the entry of a rev.
func (s *Session) beside(r Rev) bool { return r.internal().Proposer == s.on.Life() }

// Done is closed when the session has ended: it was closed, its process or the store has
// ended, or this node is no longer certain that the session's keys hold, because too few
// members are connected. While does the same for one entry, with the same guarantees.
func (s *Session) Done() <-chan struct{} { return s.ctx.Done() }

// closeMost is how long Close and Unlock wait at most.
const closeMost = 5 * time.Second

// Close ends the session, and returns when its keys are free: a Put finds them so,
// whoever calls it, on any node. It waits for 5 seconds at most, and not at all while
// there is no quorum. CloseContext waits as long as you want, and says how that ended.
func (s *Session) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeMost)
	defer cancel()
	_ = s.close(ctx)
}

// CloseContext is Close that waits until the keys are free or ctx ends. The session ends in any
// case, so every error wraps ErrIndeterminate: the keys are erased as soon as there is a quorum.
func (s *Session) CloseContext(ctx context.Context) error {
	for {
		err := s.close(ctx)
		if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
			err = fmt.Errorf("%w (%w)", err, cause)
		}
		if err == nil || hopeless(ctx, err) {
			return store.Indeterminate(explain(s.on, err))
		}
		pause(ctx)
	}
}

func (s *Session) close(ctx context.Context) error {
	return s.on.EndProcess(ctx, s.pid, func() { s.end(nil) })
}
