package bucket

import (
	"context"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// freeTimeout is how long the erasure of what was tied to a process may take before the node
	// asks differently, because members of an earlier release do not tell.
	freeTimeout = 50 * time.Millisecond
	// replyTimeout is how long to wait for the members' answers before asking again.
	replyTimeout = time.Second
)

// EndProcess ends a process of this node by end, which may be called twice. It returns when
// the keys that were tied to the process are free: whoever puts one next finds it so. The error
// says why this is not known: ctx has ended, there is no quorum, or the store has ended.
func (s *Store) EndProcess(ctx context.Context, pid etf.Pid, end func()) error {
	defer end() // also if the monitor is starting again
	var monitor driver.Monitor
	var err error
	exited := make(replies, 1)
	for got := 0; got == 0; { // the monitor may exit before it replies
		if monitor, err = s.runningMonitor(); err != nil {
			return err
		}
		monitor.End(pid, end, exited.add)
		if got, err = s.awaitReplies(ctx, exited, replyTimeout); err != nil {
			return err
		}
	}
	// Free as soon as the erasures are accepted: by all, if that does not take long, because
	// the members may still tidy up after an erasure that one of them has missed.
	members, sizes, err := s.connectedMembers()
	if err != nil {
		return err
	}
	free := make(replies, len(members))
	monitor.Free(members, pid, free.add)
	if got, err := s.awaitReplies(ctx, free, freeTimeout); err != nil || got >= min(len(members), sizes.quorum) {
		return err
	}
	// Else it is enough that each quorum has a member that knows of the end: that one does not
	// let a put find the key held. Messages between two nodes keep their order, so who answers
	// knows what it was told before. If a member began to monitor the process too late, its
	// first answer follows its question about the process, and the second what it got for that.
	for rounds := 0; rounds < 2; {
		if members, sizes, err = s.connectedMembers(); err != nil {
			return err
		}
		if monitor, err = s.runningMonitor(); err != nil { // it may have ended since, with what it was asked
			return err
		}
		replied := make(replies, sizes.blocking)
		monitor.Connected(members, s.Name(), s.Creation(s.Name()), func(bool) { replied.add() })
		got, err := s.awaitReplies(ctx, replied, replyTimeout)
		if err != nil {
			return err
		}
		if got == sizes.blocking {
			rounds++
		}
	}
	return nil
}

// runningMonitor is the monitor of this node, or why there is none now.
func (s *Store) runningMonitor() (driver.Monitor, error) {
	monitor := s.Monitor()
	switch {
	case s.Err() != nil:
		return nil, s.Err()
	case monitor == nil:
		return nil, fmt.Errorf("%w: the monitor of this node is starting", status.ErrBusy)
	}
	return monitor, nil
}

// quorumSizes are how many members make a quorum, and how many no quorum can do without.
type quorumSizes struct{ quorum, blocking int }

func (s *Store) connectedMembers() (names []string, n quorumSizes, err error) {
	cfg, up, _ := s.Membership()
	if cfg == nil || !s.Quorum() {
		return nil, n, status.ErrNoQuorum
	}
	return paxos.Names(up), quorumSizes{cfg.Quorum(), cfg.Size - cfg.Quorum() + 1}, nil
}

// replies carries acknowledgements from the monitor. Its capacity is the number that the caller waits for.
type replies chan struct{}

// add records an acknowledgement without blocking.
func (r replies) add() {
	select {
	case r <- struct{}{}:
	default: // enough have arrived
	}
}

// awaitReplies waits for cap(r) replies or the timeout, and returns how many arrived. It returns an error if ctx is
// done or the store stops.
func (s *Store) awaitReplies(ctx context.Context, r replies, timeout time.Duration) (got int, err error) {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for ; got < cap(r); got++ {
		select {
		case <-r:
		case <-timer.C:
			return min(got+len(r), cap(r)), nil
		case <-ctx.Done():
			return got, s.CancellationError(context.Cause(ctx), true)
		case <-s.Ended():
			return got, s.Err()
		}
	}
	return got, nil
}

// ProcessEnded is called by a process of this node that is about to end, so that nobody has to monitor it.
func (s *Store) ProcessEnded(pid etf.Pid) {
	if monitor := s.Monitor(); monitor != nil { // otherwise the next one will find that it does not run
		monitor.Ended(pid)
	}
}
