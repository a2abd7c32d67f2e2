package bucket

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// backupSource implements txn.BackupSource.
type backupSource struct {
	txnKeys
	some  *Selection
	pages *pageQueue
	// members are a quorum of cfg.
	cfg     *paxos.Config
	members []paxos.NodeID
	// step is how many keys are read at a time.
	step int
}

// runBackup adds the selected keys of a bucket to pages.
func runBackup(ctx context.Context, b *Bucket, some *Selection, pages *pageQueue) error {
	if err := b.store.RequireSwaps(ctx, driver.Retry); err != nil {
		return err
	}
	if err := List(b, paxos.Place{}).awaitSettled(ctx); err != nil {
		return err
	}
	s := &backupSource{txnKeys: txnKeys{b, driver.Retry}, some: some, pages: pages, step: 1}
	if err := s.selectQuorum(ctx); err != nil {
		return err
	}
	return b.store.WithoutIndeterminate(txn.Backup(ctx, s, []byte(rand.Text())))
}

// selectQuorum selects the first members that reply. It retries until ctx is done.
func (s *backupSource) selectQuorum(ctx context.Context) error {
	store := s.bucket.store
	send := func(query *driver.MemberQuery, member paxos.NodeID) {
		query.RequestInventory(member, s.bucket.Prefix(), nil, paxos.Cursor{Slot: paxos.Slots})
	}
	record := func(_ *driver.MemberQuery, env paxos.Envelope) bool {
		if !slices.Contains(s.members, env.From) {
			s.members = append(s.members, env.From)
		}
		return true
	}
	for {
		cfg, up := store.Reached()
		s.cfg, s.members = cfg, nil
		if cfg != nil && len(up) >= cfg.Quorum() && askQuorum(ctx, store, cfg, up, quorumQuery{send: send, isUsable: record}) != nil {
			return nil
		}
		if !sleep.For(ctx, quorumRetryDelay) {
			return context.Cause(ctx)
		}
	}
}

func (s *backupSource) Members() int { return len(s.members) }

func (s *backupSource) Inventories(ctx context.Context, from []paxos.Cursor) ([]paxos.Inventory, error) {
	replies, prefix := make([]paxos.Inventory, len(from)), s.bucket.Prefix()
	send := func(query *driver.MemberQuery, member paxos.NodeID) {
		query.RequestInventory(member, prefix, s.some.paths(), from[slices.Index(s.members, member)])
	}
	isUnselected := func(h paxos.HeldRev) bool { return !s.some.Has(string(h.Key[len(prefix):])) }
	record := func(_ *driver.MemberQuery, env paxos.Envelope) bool {
		inv, isInventory := env.Body.(paxos.Inventory)
		i := slices.Index(s.members, env.From)
		if !isInventory || i < 0 {
			return false
		}
		inv.Held = slices.DeleteFunc(slices.Clone(inv.Held), isUnselected)
		replies[i] = inv
		return true
	}
	if askQuorum(ctx, s.bucket.store, s.cfg, slices.Clone(s.members), quorumQuery{send: send, isUsable: record}) == nil {
		return nil, fmt.Errorf("%w: a member does not respond, or the membership has changed", txn.ErrBackupInterrupted)
	}
	s.pages.recordProgress()
	return replies, nil
}

func (s *backupSource) Save(ctx context.Context, keys []paxos.Key, stage txn.BackupStage) ([]paxos.Rev, error) {
	if err := s.pages.awaitRoom(ctx, stage == txn.Paused); err != nil {
		return nil, err
	}
	r := reading{keys: keys[:min(s.step, len(keys))]}
	live, err := r.entries(ctx, s.bucket)
	if err != nil {
		return nil, err
	}
	s.step = nextStep(s.step, live)
	// Tombstones count too, because only their revs show that a read has reached a member's report.
	entries, revs := make([]*paxos.Entry, len(r.keys)), make([]paxos.Rev, len(r.keys))
	for i, result := range r.results {
		if e := result.Entry; e != nil {
			entries[i], revs[i] = e, e.Rev
		}
	}
	s.pages.add(r.keys, entries, stage != txn.Listing)
	return revs, nil
}
