package bucket

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// inventoryReader asks the members of a bucket what they hold.
type inventoryReader struct {
	bucket *Bucket
	// logs are the sequences of changes to which the members' cursors belong.
	logs map[paxos.NodeID]uint64
}

const (
	// hedgeDelay is how long a member may take before all others are asked as well; after that
	// many times as long everything is asked again.
	hedgeDelay, maxWaits = 100 * time.Millisecond, 20
	// quorumRetryDelay is the pause before the next attempt while there is no quorum.
	quorumRetryDelay = 20 * time.Millisecond
)

// readQuorum returns what a quorum holds from a cursor on. It waits for one until ctx ends.
func (q *inventoryReader) readQuorum(ctx context.Context, from paxos.Cursor) ([]paxos.Inventory, error) {
	for {
		if err := q.bucket.Store().Err(); err != nil {
			return nil, err
		}
		cfg, up := q.bucket.Store().Reached()
		if cfg != nil && len(up) >= cfg.Quorum() {
			if answers := q.tryQuorum(ctx, cfg, up, from); answers != nil {
				return answers, nil
			}
		}
		select {
		case <-ctx.Done():
			return nil, q.bucket.Store().CancellationError(context.Cause(ctx), false)
		case <-time.After(quorumRetryDelay):
		}
	}
}

// tryQuorum asks members of a configuration, and returns nil if no quorum answers. It begins with as few
// as can be, and this node is the quickest.
func (q *inventoryReader) tryQuorum(ctx context.Context, cfg *paxos.Config, up []paxos.NodeID, from paxos.Cursor) []paxos.Inventory {
	s := q.bucket.Store()
	if i := slices.Index(up, s.Self()); i > 0 {
		up[0], up[i] = up[i], up[0]
	}
	query := s.QueryMembers(cfg)
	defer query.Close()
	request := func(members ...paxos.NodeID) {
		for _, m := range members {
			from.Log = q.logs[m]
			query.RequestInventory(m, q.bucket.Prefix(), from)
		}
	}
	need := cfg.Quorum()
	request(up[:need]...)
	slow := time.NewTicker(hedgeDelay)
	defer slow.Stop()
	answers := make(map[paxos.NodeID]paxos.Inventory)
	for waits := 0; len(answers) < need; {
		select {
		case env := <-query.Replies:
			inv := env.Body.(paxos.Inventory)
			from.Log = q.logs[env.From]
			switch {
			case env.Epoch != cfg.Epoch || env.Cluster != cfg.Cluster || inv.From.Log != from.Log: // the round identifies the rest of the cursor
			case inv.Next.Log != inv.From.Log:
				q.logs[env.From] = inv.Next.Log
				request(env.From)
			default:
				answers[env.From] = inv
			}
		case <-slow.C:
			now, _, _ := s.Membership()
			if waits++; waits == maxWaits || now == nil || now.Epoch != cfg.Epoch || now.Cluster != cfg.Cluster {
				return nil
			}
			if waits == 1 {
				request(up...)
			}
		case <-ctx.Done():
			return nil
		}
	}
	return slices.Collect(maps.Values(answers))
}
