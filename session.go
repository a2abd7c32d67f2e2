package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Session is a lightweight process on this node to which the program can tie keys.
//
//	session, err := kv.NewSession(ctx)
//	...
//	_, err = kv.Put(ctx, "worker 7", address, paxoskv.TiedToPID(session.PID()))
//
// The keys are erased when the session is closed, when the program exits, or when a quorum of
// members has lost the connection to its node. There is no TTL and no lease to renew.
type Session struct {
	on  *bucket.Store
	pid etf.Pid
	ctx context.Context
	end context.CancelCauseFunc
}

// NewSession waits until this node is directly connected to a quorum, and starts a session. ctx
// bounds only the wait; canceling it later does not close the session.
func (s *Store) NewSession(ctx context.Context) (*Session, error) {
	if err := s.waitForQuorum(ctx, bucket.HasQuorum); err != nil {
		return nil, err
	}
	b, err := s.findBucket(ctx)
	if err != nil {
		return nil, err
	}
	session := &Session{on: b.Store()}
	session.ctx, session.end = context.WithCancelCause(context.WithoutCancel(ctx))
	cut := bucket.NextCut(b)
	p, err := b.Store().Node().Spawn("", ergoext.IdleOptions, &ergoext.Idle{End: session.ctx.Done(), Cut: cut.Over(), Ended: func(pid etf.Pid) {
		session.end(session.exitCause(cut.Err())) // before another holder can acquire its keys
		session.on.ProcessEnded(pid)
		cut.Leave()
	}})
	if err != nil {
		cut.Leave()
		return nil, fmt.Errorf("%w: cannot spawn the session process: %w", ErrClosed, err)
	}
	session.pid = p.Self()
	return session, nil
}

// exitCause returns the cause to report when the session's process exits without Close. cut is the
// error of a partition, if one occurred.
func (s *Session) exitCause(cut error) error {
	switch {
	case cut != nil:
		return cut
	case s.on.Driver.IsStopped():
		return ErrClosed
	}
	return fmt.Errorf("%w: the session process has exited", ErrErased)
}

// PID returns the session's process, for TiedToPID and HeldBy.
func (s *Session) PID() etf.Pid { return s.pid }

// Done returns a channel that is closed when the session is closed, its process exits, the store
// stops, or too few members are connected to confirm that the session's keys are live.
// [Store.While] does the same for a single entry, with the same guarantees.
func (s *Session) Done() <-chan struct{} { return s.ctx.Done() }

// maxCloseWait is the timeout of Close and Unlock.
const maxCloseWait = 5 * time.Second

// Close closes the session and waits until its keys are free, so that a later Put on any node finds
// them erased. It waits at most 5 s, and not at all without a quorum. Use CloseContext to choose
// the timeout and get the outcome.
func (s *Session) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), maxCloseWait)
	defer cancel()
	_ = s.close(ctx)
}

// CloseContext is like Close, but waits until the keys are free or ctx is canceled. The session is
// closed in either case, so every error wraps ErrIndeterminate: the keys are erased as soon as
// there is a quorum.
func (s *Session) CloseContext(ctx context.Context) error {
	for {
		err := s.close(ctx)
		if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
			err = fmt.Errorf("%w (%w)", err, cause)
		}
		if err == nil || isPermanentError(ctx, err) {
			return status.Indeterminate(explain(s.on, err))
		}
		sleepBeforeRetry(ctx)
	}
}

func (s *Session) close(ctx context.Context) error {
	if s.on.Gate.Enter() == nil { // a stopping node still closes sessions
		defer s.on.Gate.Leave()
	}
	return s.on.EndProcess(ctx, s.pid, func() { s.end(nil) })
}
