package bucket

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
)

// inspectPatience is how long a member may take to answer an inspection.
const inspectPatience = 500 * time.Millisecond

// Inspect asks every member what it holds for a key, and sorts the answers by the members'
// names. A missing answer is reported as such.
func Inspect(ctx context.Context, b *store.Bucket, key any) ([]store.MemberVote, error) {
	k, err := b.Key(key)
	if err != nil {
		return nil, err
	}
	members, answers, end := b.Inspect(k)
	defer end()
	votes := make([]store.MemberVote, len(members))
	for i, n := range members {
		votes[i].Node = n.Name
	}
	ctx, cancel := context.WithTimeout(ctx, inspectPatience)
	defer cancel()
	for range members {
		select {
		case env := <-answers:
			if i := slices.Index(members, env.From); i >= 0 {
				a := env.Body.(paxos.Answer)
				votes[i] = store.MemberVote{Node: env.From.Name, Answered: true, Vote: a.Vote, Promised: a.Promised}
			}
		case <-ctx.Done():
		}
	}
	slices.SortFunc(votes, func(x, y store.MemberVote) int { return strings.Compare(x.Node, y.Node) })
	return votes, nil
}
