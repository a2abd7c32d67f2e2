package paxoskv

import (
	"context"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
)

// WhereisSingleton returns the running instance of a singleton, which sup.Singleton or the Erlang or
// Elixir client has started. It asks the singleton's node, so it costs one round trip more than Whereis.
//
// It returns ErrNotFound if no instance runs, as during a failover, or if this node cannot connect to the
// instance's node. Other errors are those of Get.
func (s *Store) WhereisSingleton(ctx context.Context, name any) (etf.Pid, error) {
	b, err := s.findBucket(ctx)
	if err != nil {
		return etf.Pid{}, err
	}
	pid, err := bucket.FindSingleton(ctx, b, name)
	return pid, explain(b.Store(), err)
}
