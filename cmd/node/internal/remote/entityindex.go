package remote

import (
	"context"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// MarkIndexStale makes a host rebuild the index of a kind from the records. A state that is already
// stale gets a new rev, because a repair in progress may have missed the latest records. c.Timeout
// applies to each attempt. A second mark is harmless, so it repeats one whose outcome is unknown,
// as when a resize cancels it and a host changes the state meanwhile.
//
// It does not use Set, which nodes up to release 0.3 lack.
func (c *Cluster) MarkIndexStale(ctx context.Context, kind etf.Atom) error {
	for unknown := 0; ; {
		_, err := RetryUnchanged(ctx, func() (request.Entry, error) { return c.tryMarkStale(ctx, entitykey.IndexKey(kind)) })
		switch {
		case isConflict(err):
		case isUnknown(err) && unknown+1 < maxWriteAttempts && ctx.Err() == nil:
			unknown++
		default:
			return err
		}
	}
}

func (c *Cluster) tryMarkStale(ctx context.Context, key etf.Term) (request.Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	current, err := c.Get(ctx, request.GetCall(key), request.OptRev)
	if request.ReasonOf(err) == "not_found" {
		// If a host wins this put, its repair begins after the read, which suffices.
		return c.Put(ctx, key, entitykey.Stale, request.OptUntil(paxos.Forever))
	} else if err != nil {
		return current, err
	}
	swapped, err := c.Swap(ctx, key, request.RevTerm(current.Rev), entitykey.Stale)
	if request.ReasonOf(err) == "refused" && SameTerm(current.Value, entitykey.Stale) {
		return current, nil // the cluster has no swaps yet, so no host can finish a repair either
	}
	return swapped, err
}

// isConflict reports whether a change has failed because its rev is outdated.
func isConflict(err error) bool {
	reason := request.ReasonOf(err)
	return reason == "changed" || reason == "not_found"
}
