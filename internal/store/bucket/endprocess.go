package bucket

import (
	"context"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// freeTimeout is how long EndProcess waits for the members to report that the keys are erased.
	// Members of release 0.1 never report that.
	freeTimeout = 50 * time.Millisecond
	// replyTimeout is how long EndProcess waits for replies before it repeats a request.
	replyTimeout = time.Second
)

// EndProcess terminates a local process by calling end, possibly more than once. It returns nil
// once no later put can find a key that was tied to the process. It returns an error if ctx is
// done, there is no quorum, or the store stops; the process is terminated anyway.
func (s *Store) EndProcess(ctx context.Context, pid etf.Pid, end func()) error {
	defer end() // even if the monitor is restarting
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
	// The keys are free once a quorum has accepted the erasures. Wait briefly for all members
	// anyway, because they may still have to repair an erasure that one of them missed.
	members, sizes, err := s.connectedMembers()
	if err != nil {
		return err
	}
	free := make(replies, len(members))
	monitor.Free(members, pid, free.add)
	if got, err := s.awaitReplies(ctx, free, freeTimeout); err != nil || got >= min(len(members), sizes.quorum) {
		return err
	}
	// Otherwise it is enough that every quorum includes a member that knows of the exit, because
	// that member keeps a put from returning the entry. Messages between two nodes are ordered, so
	// a reply proves that the member has processed the earlier notification. Two rounds are needed
	// if a member started to monitor the process late: its first reply follows its query about the
	// process, and its second follows the result of that query.
	for rounds := 0; rounds < 2; {
		if members, sizes, err = s.connectedMembers(); err != nil {
			return err
		}
		if monitor, err = s.runningMonitor(); err != nil { // it may have restarted and lost the request
			return err
		}
		replied := make(replies, sizes.blocking)
		monitor.Connected(members, s.Name(), s.Driver.Creation(s.Name()), func(bool) { replied.add() })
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

// runningMonitor returns this node's monitor, or an error if it is restarting or the store has
// stopped.
func (s *Store) runningMonitor() (driver.Monitor, error) {
	monitor := s.Driver.Monitor()
	switch {
	case s.Driver.Err() != nil:
		return nil, s.Driver.Err()
	case monitor == nil:
		return nil, fmt.Errorf("%w: the monitor of this node is starting", status.ErrBusy)
	}
	return monitor, nil
}

// quorumSizes has the size of a quorum, and of the smallest set of members that intersects every
// quorum.
type quorumSizes struct{ quorum, blocking int }

func (s *Store) connectedMembers() (names []string, n quorumSizes, err error) {
	cfg, up, _ := s.Driver.Membership()
	if cfg == nil || !s.Driver.Quorum() {
		return nil, n, status.ErrNoQuorum
	}
	return paxos.Names(up), quorumSizes{cfg.Quorum(), cfg.Size - cfg.Quorum() + 1}, nil
}

// replies carries acknowledgements from the monitor. Its capacity is the number that the caller
// waits for.
type replies chan struct{}

// add records an acknowledgement without blocking.
func (r replies) add() {
	select {
	case r <- struct{}{}:
	default: // enough have arrived
	}
}

// awaitReplies waits for cap(r) replies or the timeout, and returns how many arrived. It returns an
// error if ctx is done or the store stops.
func (s *Store) awaitReplies(ctx context.Context, r replies, timeout time.Duration) (got int, err error) {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for ; got < cap(r); got++ {
		select {
		case <-r:
		case <-timer.C:
			return min(got+len(r), cap(r)), nil
		case <-ctx.Done():
			return got, s.Driver.CancellationError(context.Cause(ctx), true)
		case <-s.Driver.Ended():
			return got, s.Driver.Err()
		}
	}
	return got, nil
}

// ProcessEnded is called by a local process that is about to exit, so that it needs no monitor on
// this node.
func (s *Store) ProcessEnded(pid etf.Pid) {
	if monitor := s.Driver.Monitor(); monitor != nil { // otherwise the next monitor detects the exit
		monitor.Ended(pid)
	}
}
