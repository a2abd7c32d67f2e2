package bucket

import (
	"cmp"
	"context"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// AwaitIsolation waits until the node has reached no quorum for the silence timeout, and reports
// false if ctx is done or the store stops first. A shorter loss is usually a restart or a merge.
func (s *Store) AwaitIsolation(ctx context.Context) bool {
	self := func() *Store { return s }
	for Await(ctx, self, func(s *Store) bool { return !s.Driver.Serves() }) == nil {
		recovering, cancel := context.WithTimeout(ctx, cmp.Or(s.Driver.Silence(), ergoext.DefaultSilence))
		err := Await(recovering, self, Serves)
		cancel()
		if err != nil {
			return ctx.Err() == nil && s.Driver.Err() == nil
		}
	}
	return false
}
