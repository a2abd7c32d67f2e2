package bucket

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// hedgeDelay is how long the first quorum may take before the request goes to all reachable
	// members. After maxWaits such delays the attempt fails.
	hedgeDelay, maxWaits = 100 * time.Millisecond, 20
	// costlyHedgeWaits is the number of hedge delays after which a costly request goes to all
	// reachable members.
	costlyHedgeWaits = 5
	// quorumRetryDelay is the delay between attempts to get replies from a quorum.
	quorumRetryDelay = 20 * time.Millisecond
)

// quorumQuery is a hedged request to the members of one configuration.
type quorumQuery struct {
	send func(*driver.MemberQuery, paxos.NodeID)
	// isUsable, unless it is nil, reports whether a reply counts.
	isUsable func(*driver.MemberQuery, paxos.Envelope) bool
	// suffice, unless it is nil, receives the replies from the quorum on. While it returns false,
	// the query asks all members, and waits one hedge delay for each further reply.
	suffice func([]paxos.Body) bool
	// isCostly delays the hedge, and sends the request to no member twice.
	isCostly bool
	// asksAll, unless it is nil, is shared by a series of queries: once a minimal quorum was not
	// enough for one of them, the others ask all members at once.
	asksAll *atomic.Bool
}

// askQuorum returns the replies of at least a quorum, or nil. It starts with a minimal quorum from
// the beginning of up, which includes this node if it is among them.
func askQuorum(ctx context.Context, s *Store, cfg *paxos.Config, up []paxos.NodeID, q quorumQuery) (replies []paxos.Body) {
	if q.asksAll == nil {
		q.asksAll = new(atomic.Bool)
	}
	s.moveSelfFirst(up)
	query := s.Driver.QueryMembers(cfg)
	defer query.Close()
	slow := time.NewTicker(hedgeDelay)
	defer slow.Stop()
	received := make(map[paxos.NodeID]paxos.Body)
	for asked, waits := 0, 0; len(received) < len(up); {
		for ; asked < cfg.Quorum() || asked < len(up) && q.asksAll.Load(); asked++ {
			q.send(query, up[asked])
		}
		select {
		case env := <-query.Replies:
			if env.Epoch != cfg.Epoch || env.Cluster != cfg.Cluster || q.isUsable != nil && !q.isUsable(query, env) {
				continue
			}
			received[env.From] = env.Body
			if len(received) < cfg.Quorum() {
				continue
			}
			replies = slices.Collect(maps.Values(received))
			if q.suffice == nil || q.suffice(replies) {
				return replies
			}
			q.asksAll.Store(true)
			slow.Reset(hedgeDelay)
		case <-slow.C:
			waits++
			switch {
			case q.isCostly && waits == costlyHedgeWaits:
				q.asksAll.Store(true)
			case !q.isCostly && waits == 1:
				q.asksAll.Store(true)
				asked = 0 // the first requests may be lost
			}
			if replies != nil || waits == maxWaits || !s.isCurrent(cfg) {
				return replies
			}
		case <-ctx.Done():
			return nil
		}
	}
	return replies
}

// isCurrent reports whether this node still has a configuration.
func (s *Store) isCurrent(cfg *paxos.Config) bool {
	now, _, _ := s.Driver.Membership()
	return now != nil && now.Epoch == cfg.Epoch && now.Cluster == cfg.Cluster
}

// moveSelfFirst moves this node to the beginning of up, if it is among them.
func (s *Store) moveSelfFirst(up []paxos.NodeID) {
	if i := slices.Index(up, s.Driver.Self()); i > 0 {
		up[0], up[i] = up[i], up[0]
	}
}
