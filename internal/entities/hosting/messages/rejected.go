package messages

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the operations on rejected messages, which package entitytest offers.

// Rejected returns the messages that an entity has rejected, the earliest first.
func (s Store) Rejected(ctx context.Context, id string) (rejected []entitykey.Message, _ error) {
	all, err := bucket.WithPrefix(entitykey.RejectedOf(s.Kind))
	if err != nil {
		return nil, err
	}
	ofEntity := all.Where(func(key string) bool {
		t, isRejected := entitykey.ParseRejectedKey(term.Raw(key))
		return isRejected && t.ID == id
	})
	for e, err := range bucket.Range(ctx, s.Bucket, ofEntity, "", 0) {
		if err != nil {
			return nil, err
		}
		t, _ := entitykey.ParseRejectedKey(bucket.TermOf(e.Key)) // the selection has parsed it
		m, err := entitykey.ParseMessage(t, term.Raw(e.Entry.Value))
		if err != nil {
			return nil, err
		}
		rejected = append(rejected, m)
	}
	return rejected, nil
}

// Retry atomically makes a rejected message pending again. It returns ErrNotFound if there is none.
func (s Store) Retry(ctx context.Context, t Ticket) error {
	return bucket.Transact(ctx, s.Bucket, []any{t.RejectedKey()}, func(found []*paxos.Entry) ([]bucket.Step, error) {
		if found[0] == nil {
			return nil, status.ErrNotFound
		}
		m, err := entitykey.ParseMessage(t, term.Raw(found[0].Value))
		m = m.Retried()
		return []bucket.Step{
			{Kind: txn.Delete, Query: bucket.Query{Key: t.RejectedKey()}},
			{Kind: txn.Create, Query: bucket.Query{Key: t.Key(), Value: m.Value()}},
		}, err
	})
}
