package bucket

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
)

// ReachesMajority reports whether this node reaches enough members for a quorum, whether or not
// they vote. A missing quorum then usually returns by itself, when they have merged.
func (s *Store) ReachesMajority() bool {
	cfg, reached := s.Reached()
	return cfg != nil && len(reached) >= cfg.Quorum()
}

// ReadUnlessIsolated is a Read that waits for members that merge, but returns ErrNoQuorum at once
// if too few are reachable. It ignores q.Policy.
func ReadUnlessIsolated(ctx context.Context, b *Bucket, q Query) (Answer, error) {
	s := b.Store()
	isMerging := !s.Driver.Serves() && s.ReachesMajority()
	if !isMerging { // otherwise this attempt would count as a failed request
		q.Policy = driver.Return
		a, err := Read(ctx, b, q)
		if !errors.Is(err, status.ErrNoQuorum) || ctx.Err() != nil || !s.ReachesMajority() {
			return a, err
		}
	}
	q.Policy = driver.Retry
	return Read(ctx, b, q)
}
