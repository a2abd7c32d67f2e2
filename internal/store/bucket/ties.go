package bucket

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", status.ErrInvalidValue, fmt.Sprintf(format, args...))
}

// onlyLocalProcess reports whether the only tie is a running process of this node. That is the
// common case, and needs no further check.
func onlyLocalProcess(s *Store, named []paxos.Tie) bool {
	if len(named) != 1 || named[0].Kind != paxos.TiePID || named[0].Node != s.Name() || mayRecur(named[0].Creation) {
		return false
	}
	p, ok := term.PID(named[0].Subject)
	return ok && s.Driver.IsLocalProcessAlive(p)
}

// resolveTies checks the ties of a put concurrently, and returns them with the creations of nodes,
// the revs of keys and the time of a TTL filled in. It returns ErrInvalidValue if one of them is
// already gone.
func resolveTies(ctx context.Context, b *Bucket, named []paxos.Tie, policy driver.WithoutQuorum) (_ []paxos.Tie, err error) {
	if err := b.Store().AwaitMachine(ctx, policy); err != nil { // until then, no node counts as connected
		return nil, err
	}
	if len(named) == 1 && named[0].IsMutable() && ctx.Err() == nil {
		return paxos.MutableTies, nil
	}
	ties := slices.Clone(named)
	if len(ties) == 1 {
		err = resolveTie(ctx, b, &ties[0], policy)
	} else {
		checks, ctx := errgroup.WithContext(ctx)
		for i := range ties {
			checks.Go(func() error { return resolveTie(ctx, b, &ties[i], policy) })
		}
		err = checks.Wait()
	}
	if ctx.Err() != nil { // the checks were canceled
		return nil, b.Store().Driver.CanceledPutError(context.Cause(ctx))
	}
	return ties, err
}

func resolveTie(ctx context.Context, b *Bucket, tie *paxos.Tie, policy driver.WithoutQuorum) error {
	switch s := b.Store(); tie.Kind {
	case paxos.TieTime:
		return resolveDeadline(ctx, s, tie, policy)
	case paxos.TieNode:
		return resolveNode(ctx, s, tie)
	case paxos.TiePID:
		return checkProcess(ctx, s, *tie)
	default:
		return resolveKey(ctx, b, tie, policy)
	}
}

// resolveDeadline converts a TTL to a time, or checks that a time has not passed.
func resolveDeadline(ctx context.Context, s *Store, tie *paxos.Tie, policy driver.WithoutQuorum) (err error) {
	switch {
	case IsTTL(*tie):
		*tie, err = resolveTTL(ctx, s, *tie, policy)
	case !tie.IsMutable():
		awaitClocks(ctx, s)
		err = checkDeadline(s, tie.Deadline, 0)
	}
	return err
}

// resolveKey fills in the rev of a tie to another key. If the tie names a rev, the entry must be in
// its tenure.
func resolveKey(ctx context.Context, b *Bucket, tie *paxos.Tie, policy driver.WithoutQuorum) error {
	q := Query{Key: term.Raw(tie.Subject), Policy: policy, WithoutValue: true}
	key, err := b.Key(q.Key)
	if err != nil {
		return err
	}
	switch a, err := Read(ctx, b, q); {
	case errors.Is(err, status.ErrNotFound):
		return invalid("cannot tie the key to the key %s: it does not exist", term.FormatStrict(q.Key))
	case err != nil:
		return err
	case !tie.Rev.IsZero() && !a.Covers(tie.Rev):
		return invalid("cannot tie the key to the key %s: its rev is %s, not %s", term.FormatStrict(q.Key), a.Rev, tie.Rev)
	default:
		tie.Subject, tie.Rev = string(key), a.Since()
		return nil
	}
}

// resolveNode fills in the current creation of a tie to a node.
func resolveNode(ctx context.Context, s *Store, tie *paxos.Tie) error {
	tie.Creation = s.Driver.Reach(ctx, tie.Node, 0)
	if tie.Creation == 0 {
		return invalid("cannot tie the key to %s: the node is not connected", tie.Node)
	}
	awaitUnique(ctx, tie.Creation)
	return checkConnected(ctx, s, *tie)
}

// mayRecur reports whether a node with this creation could restart with the same one, and so
// inherit a tie. By default, a node on ergo's own network stack uses the Unix second of its start.
func mayRecur(creation uint32) bool { return creation == uint32(time.Now().Unix()) }

// awaitUnique waits until a creation cannot recur, which takes less than a second, or until ctx is
// done.
func awaitUnique(ctx context.Context, creation uint32) {
	for mayRecur(creation) && ctx.Err() == nil {
		select {
		case <-time.After(time.Second - time.Duration(time.Now().Nanosecond())):
		case <-ctx.Done():
		}
	}
}

// checkProcess returns an error unless the process of a tie is running on a node that is connected
// to a quorum.
func checkProcess(ctx context.Context, s *Store, tie paxos.Tie) error {
	pid, _ := term.PID(tie.Subject)
	awaitUnique(ctx, tie.Creation)
	switch creation := s.Driver.Reach(ctx, tie.Node, tie.Creation); {
	case creation == 0:
		return invalid("cannot tie the key to %s: its node is not connected", term.Format(pid))
	case creation != tie.Creation:
		return invalid("cannot tie the key to %s: it belongs to another incarnation of its node", term.Format(pid))
	}
	checks, ctx := errgroup.WithContext(ctx)
	checks.Go(func() error {
		if !s.Alive(ctx, pid) {
			return invalid("cannot tie the key to %s: the process is not alive", term.Format(pid))
		}
		return nil
	})
	checks.Go(func() error { return checkConnected(ctx, s, tie) })
	return checks.Wait()
}

// checkConnected returns an error if too few members are connected to the node of a tie. This node
// needs no check: the members are connected to it, or it has no quorum.
func checkConnected(ctx context.Context, s *Store, tie paxos.Tie) error {
	if tie.Node == s.Name() {
		return nil
	}
	if without, need, of := s.Unconnected(ctx, tie.Node, tie.Creation); of-without < need {
		return invalid("cannot tie the key to %s: it is not connected to %d of %d members and needs connections to %d; "+
			"check that the members can reach it", tie.Node, without, of, need)
	}
	return nil
}
