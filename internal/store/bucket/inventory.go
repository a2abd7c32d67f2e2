package bucket

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// inventoryReader reads the members' inventories of a bucket.
type inventoryReader struct {
	bucket *Bucket
	// logs has the ID of each member's change log, which a cursor for that member must carry.
	logs map[paxos.NodeID]uint64
	// some has the keys that the members must list.
	some *Selection
}

const (
	// hedgeDelay is how long the first quorum may take before the request goes to all reachable
	// members. After maxWaits such delays the attempt fails.
	hedgeDelay, maxWaits = 100 * time.Millisecond, 20
	// quorumRetryDelay is the delay between attempts to get replies from a quorum.
	quorumRetryDelay = 20 * time.Millisecond
)

// readQuorum returns the inventories of a quorum, starting at a cursor. It retries until ctx is
// done.
func (q *inventoryReader) readQuorum(ctx context.Context, from paxos.Cursor) ([]paxos.Inventory, error) {
	for {
		if err := q.bucket.Store().Driver.Err(); err != nil {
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
			return nil, q.bucket.Store().Driver.CancellationError(context.Cause(ctx), false)
		case <-time.After(quorumRetryDelay):
		}
	}
}

// tryQuorum makes one attempt in one configuration, and returns nil if no quorum replies. It
// prefers the members that filter the keys.
func (q *inventoryReader) tryQuorum(ctx context.Context, cfg *paxos.Config, up []paxos.NodeID, from paxos.Cursor) (answers []paxos.Inventory) {
	s, paths := q.bucket.Store(), q.some.paths()
	if paths != nil {
		filtering, others := s.Driver.ByPrefixSupport(up)
		up = append(filtering, others...)
	}
	if len(up) < cfg.Quorum() {
		return nil // the store has stopped
	}
	send := func(query *driver.MemberQuery, member paxos.NodeID) {
		from.Log = q.logs[member]
		query.RequestInventory(member, q.bucket.Prefix(), paths, from)
	}
	counts := func(query *driver.MemberQuery, env paxos.Envelope) bool {
		inv, ok := env.Body.(paxos.Inventory)
		switch {
		case !ok || inv.From.Log != q.logs[env.From]: // the round identifies the rest of the cursor
			return false
		case inv.Next.Log != inv.From.Log:
			q.logs[env.From] = inv.Next.Log
			send(query, env.From)
			return false
		}
		return true
	}
	for _, body := range askQuorum(ctx, s, cfg, up, send, counts) {
		answers = append(answers, body.(paxos.Inventory))
	}
	return answers
}

// askQuorum sends a request to members of one configuration, and returns the replies of a quorum,
// or nil. It starts with a minimal quorum from the beginning of up, which includes this node if it
// is among them. counts, unless it is nil, reports whether a reply is usable.
func askQuorum(ctx context.Context, s *Store, cfg *paxos.Config, up []paxos.NodeID,
	send func(*driver.MemberQuery, paxos.NodeID), counts func(*driver.MemberQuery, paxos.Envelope) bool) []paxos.Body {
	s.moveSelfFirst(up)
	query := s.Driver.QueryMembers(cfg)
	defer query.Close()
	request := func(members []paxos.NodeID) {
		for _, m := range members {
			send(query, m)
		}
	}
	need := cfg.Quorum()
	request(up[:need])
	slow := time.NewTicker(hedgeDelay)
	defer slow.Stop()
	answers := make(map[paxos.NodeID]paxos.Body)
	for waits := 0; len(answers) < need; {
		select {
		case env := <-query.Replies:
			if env.Epoch != cfg.Epoch || env.Cluster != cfg.Cluster {
				continue
			}
			usable := counts == nil || counts(query, env)
			if usable {
				answers[env.From] = env.Body
			}
		case <-slow.C:
			waits++
			if waits == maxWaits || !s.isCurrent(cfg) {
				return nil
			}
			if waits == 1 {
				request(up)
			}
		case <-ctx.Done():
			return nil
		}
	}
	return slices.Collect(maps.Values(answers))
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
