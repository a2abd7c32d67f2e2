package bucket

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", status.ErrInvalidValue, fmt.Sprintf(format, args...))
}

// awaitTies is lookUpTies for callers that may wait.
func awaitTies(ctx context.Context, b *store.Bucket, named []paxos.Tie, policy store.WithoutQuorum) ([]paxos.Tie, error) {
	if ownProcess(b.Store(), named) {
		return named, nil
	}
	type found struct {
		ties []paxos.Tie
		err  error
	}
	done := make(chan found, 1)
	lookUpTies(ctx, b, named, policy, func(ts []paxos.Tie, err error) { done <- found{ts, err} })
	f := <-done
	return f.ties, f.err
}

// ownProcess says whether all that is named is one running process of this node, as most are: that
// needs no questions.
func ownProcess(s *store.Store, named []paxos.Tie) bool {
	if len(named) != 1 || named[0].Kind != paxos.TiePID || named[0].Node != s.Name() {
		return false
	}
	p, ok := term.PID(named[0].Subject)
	return ok && s.Runs(p)
}

// lookUpTies looks up what a key is to be tied to, and calls end with that. It ends with
// ErrInvalidValue if one of the ties is already down.
func lookUpTies(ctx context.Context, b *store.Bucket, named []paxos.Tie, policy store.WithoutQuorum, end func([]paxos.Tie, error)) {
	s, gs := b.Store(), slices.Clone(named)
	parts := &all{left: len(gs) + 1, end: func(err error) {
		switch {
		case err == nil:
			end(gs, nil)
		case ctx.Err() != nil:
			end(nil, s.GivenUp(context.Cause(ctx)))
		default:
			end(nil, err)
		}
	}}
	parts.endWith(ctx)
	for i := range gs {
		switch g := &gs[i]; g.Kind {
		case paxos.TieTime:
			s.WithClocks(func() { parts.done(passed(s, time.UnixMilli(g.Deadline))) })
		case paxos.TieNode:
			nodeTie(s, g, parts.done)
		case paxos.TiePID:
			pidTie(s, *g, parts.done)
		case paxos.TieKey:
			keyTie(ctx, b, policy, g, parts.done)
		}
	}
	parts.done(nil) // all have begun
}

// passed refuses a deadline that has passed by the clocks of a quorum. If this node's clock is
// wrong, the caller may have gone by that, so the error says so.
func passed(s *store.Store, until time.Time) error {
	switch quorum, _ := s.Clock(); {
	case quorum.Before(until):
		return nil
	case s.ClockTrouble() != "":
		return invalid("the time %s has passed: %s", until.Format(time.RFC3339Nano), s.ClockTrouble())
	}
	return invalid("the time %s has passed", until.Format(time.RFC3339Nano))
}

// all ends when all its parts have ended, or with the first error.
type all struct {
	mu   sync.Mutex
	left int
	over bool
	end  func(error)
	// free stops waiting for a context; it may be nil.
	free func() bool
}

// endWith ends when ctx does, if that is sooner. It is called before any part can end.
func (a *all) endWith(ctx context.Context) {
	if ctx.Done() == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.free = context.AfterFunc(ctx, func() { a.done(context.Cause(ctx)) })
}

func (a *all) done(err error) {
	a.mu.Lock()
	a.left--
	end := !a.over && (err != nil || a.left == 0)
	a.over = a.over || end
	a.mu.Unlock()
	if !end {
		return
	}
	if a.free != nil {
		a.free()
	}
	a.end(err)
}

// keyTie makes a tie to the entry of another key. If g has a rev, the entry must have it.
func keyTie(ctx context.Context, b *store.Bucket, policy store.WithoutQuorum, g *paxos.Tie, end func(error)) {
	q := store.Query{Key: term.Raw(g.Subject), Policy: policy}
	key, err := b.Key(q.Key)
	if err != nil {
		end(err)
		return
	}
	ReadThen(ctx, b, q, func(a store.Answer, err error) {
		if errors.Is(err, status.ErrNotFound) {
			err = invalid("the key %s holds nothing", term.Format(q.Key))
		} else if err == nil && !g.Rev.IsZero() && g.Rev != a.Rev {
			err = invalid("the key %s has the rev %s, not %s", term.Format(q.Key), a.Rev, g.Rev)
		}
		g.Subject, g.Rev = string(key), a.Rev
		end(err)
	})
}

// nodeTie makes a tie to the current start of a node.
func nodeTie(s *store.Store, g *paxos.Tie, end func(error)) {
	s.Reach(g.Node, 0, func(creation uint32) {
		if creation == 0 {
			end(invalid("the node %s is not connected", g.Node))
			return
		}
		g.Creation = creation
		checkSeen(s, *g, end)
	})
}

// pidTie checks the tie to a process.
func pidTie(s *store.Store, g paxos.Tie, end func(error)) {
	p, _ := term.PID(g.Subject)
	s.Reach(g.Node, g.Creation, func(creation uint32) {
		switch {
		case creation == 0:
			end(invalid("the node of %s is not connected", term.Format(p)))
			return
		case creation != g.Creation:
			end(invalid("%s is of another life of its node", term.Format(p)))
			return
		}
		parts := &all{left: 2, end: end}
		checkAlive(s, p, parts.done)
		checkSeen(s, g, parts.done)
	})
}

// checkSeen ends with an error if too few members are connected to the node of a tie. For
// this node no check is needed: the members are connected to it, or it has no quorum.
func checkSeen(s *store.Store, g paxos.Tie, end func(error)) {
	if g.Node == s.Name() {
		end(nil)
		return
	}
	s.Unconnected(g.Node, g.Creation, func(without, need, of int) {
		if of-without < need {
			end(invalid("the node %s is not connected to %d of %d members, and has to be to %d",
				g.Node, without, of, need))
			return
		}
		end(nil)
	})
}

// checkAlive ends with an error if a process is not running.
func checkAlive(s *store.Store, p etf.Pid, end func(error)) {
	s.Alive(p, func(alive bool) {
		if !alive {
			end(invalid("%s is not alive", term.Format(p)))
			return
		}
		end(nil)
	})
}
