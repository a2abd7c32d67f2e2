package bucket

import (
	"context"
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
	isUsable := func(query *driver.MemberQuery, env paxos.Envelope) bool {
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
	for _, body := range askQuorum(ctx, s, cfg, up, quorumQuery{send: send, isUsable: isUsable}) {
		answers = append(answers, body.(paxos.Inventory))
	}
	return answers
}
