package store

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// freeSoon is how long the erasure of what was tied to a process may take before the node
	// asks differently, because members of an earlier release do not tell.
	freeSoon = 50 * time.Millisecond
	// hearAgain is how long to wait for the members' answers before asking again.
	hearAgain = time.Second
)

// EndProcess ends a process of this node by end, which may be called twice. It returns when
// the keys that were tied to the process are free: whoever puts one next finds it so. The error
// says why this is not known: ctx has ended, there is no quorum, or the store has ended.
func (s *Store) EndProcess(ctx context.Context, pid etf.Pid, end func()) error {
	defer end() // also if the monitor is starting again
	var w Monitor
	var err error
	for told := newWord(1); told.count() == 0; { // a monitor may end before it tells
		if w, err = s.runningMonitor(); err != nil {
			return err
		}
		w.End(pid, end, told.add)
		if _, err = s.awaitLatch(ctx, told.whole, hearAgain); err != nil {
			return err
		}
	}
	// Free as soon as the erasures are accepted: by all, if that does not take long, because
	// the members may still tidy up after an erasure that one of them has missed.
	members, needs, err := s.connectedMembers()
	if err != nil {
		return err
	}
	free := newWord(len(members))
	w.Free(members, pid, free.add)
	if heard, err := s.awaitLatch(ctx, free.whole, freeSoon); heard || err != nil || free.count() >= needs.quorum {
		return err
	}
	// Else it is enough that each quorum has a member that knows of the end: that one does not
	// let a put find the key held. Messages between two nodes keep their order, so who answers
	// knows what it was told before. If a member began to monitor the process too late, its
	// first answer follows its question about the process, and the second what it got for that.
	for answers := 0; answers < 2; {
		if members, needs, err = s.connectedMembers(); err != nil {
			return err
		}
		if w, err = s.runningMonitor(); err != nil { // it may have ended since, with what it was asked
			return err
		}
		know := newWord(needs.blocking)
		w.Connected(members, s.name, s.Creation(s.name), func(bool) { know.add() })
		heard, err := s.awaitLatch(ctx, know.whole, hearAgain)
		if err != nil {
			return err
		}
		if heard {
			answers++
		}
	}
	return nil
}

// runningMonitor is the monitor of this node, or why there is none now.
func (s *Store) runningMonitor() (Monitor, error) {
	w := s.currentMonitor()
	switch {
	case s.Err() != nil:
		return nil, s.Err()
	case w == nil:
		return nil, fmt.Errorf("%w: the monitor of this node is starting", status.ErrBusy)
	}
	return w, nil
}

// needs are how many members make a quorum, and how many no quorum can do without.
type needs struct{ quorum, blocking int }

func (s *Store) connectedMembers() (names []string, n needs, err error) {
	cfg, up, _ := s.Membership()
	if cfg == nil || !s.Quorum() {
		return nil, n, status.ErrNoQuorum
	}
	return paxos.Names(up), needs{cfg.Quorum(), cfg.Size - cfg.Quorum() + 1}, nil
}

// latch counts answers, and whole is closed when there are enough.
type latch struct {
	enough int64
	got    atomic.Int64
	whole  chan struct{}
}

func newWord(enough int) *latch { return &latch{enough: int64(enough), whole: make(chan struct{})} }

func (w *latch) add() {
	if w.got.Add(1) == w.enough {
		close(w.whole)
	}
}

func (w *latch) count() int { return int(w.got.Load()) }

// awaitLatch waits for word for some time. It returns an error if the context or the store ends.
func (s *Store) awaitLatch(ctx context.Context, word <-chan struct{}, most time.Duration) (heard bool, err error) {
	late := time.NewTimer(most)
	defer late.Stop()
	select {
	case <-word:
		return true, nil
	case <-late.C:
		return false, nil
	case <-ctx.Done():
		return false, s.Unfinished(context.Cause(ctx), true)
	case <-s.Ended():
		return false, s.Err()
	}
}
