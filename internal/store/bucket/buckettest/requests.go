package buckettest

import (
	"context"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Put is bucket.Propose without admission and without the checks of ties.
func Put(ctx context.Context, b *bucket.Bucket, q bucket.Query) (bucket.Answer, error) {
	key, err := b.Key(q.Key)
	if err != nil {
		return bucket.Answer{}, err
	}
	value, err := term.Encode(q.Value)
	if err != nil {
		return bucket.Answer{}, err
	}
	r := paxos.Request{Kind: paxos.Put, Key: key, Value: paxos.Value(value), Ties: slices.Clone(q.Ties)}
	for i := range r.Ties {
		switch tie := &r.Ties[i]; tie.Kind {
		case paxos.TieNode:
			tie.Creation = b.Store().Driver.Creation(tie.Node)
		case paxos.TieKey:
			subject, err := b.Key(term.Raw(tie.Subject))
			if err != nil {
				return bucket.Answer{}, err
			}
			a, err := bucket.Outcome(b.Run(ctx, paxos.Request{Kind: paxos.Get, Key: subject}, driver.Retry))
			if err != nil {
				return bucket.Answer{}, err
			}
			tie.Subject, tie.Rev = string(subject), a.Rev
		}
	}
	return bucket.Outcome(b.Run(ctx, r, q.Policy))
}

// Nodes are ties to nodes.
func Nodes(names ...string) (ties []paxos.Tie) {
	for _, n := range names {
		ties = append(ties, paxos.Tie{Kind: paxos.TieNode, Node: n})
	}
	return ties
}

// Until is a deadline.
func Until(t time.Time) []paxos.Tie {
	return []paxos.Tie{{Kind: paxos.TieTime, Deadline: t.UnixMilli()}}
}
