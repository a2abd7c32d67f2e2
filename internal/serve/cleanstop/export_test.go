package cleanstop

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// HostsMayDrain returns the result of the first check of the hosts during a stop.
func HostsMayDrain(ctx context.Context, s *bucket.Store) bool {
	return new(hostActivity).mayDrain(ctx, s)
}
