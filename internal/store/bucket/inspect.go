package bucket

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// MemberVote is a member's acceptor state for a key. Answered is false if the member did not reply.
type MemberVote struct {
	Node     string
	Answered bool
	Vote     paxos.Vote
	Promised paxos.Ballot
}

// inspectTimeout is how long Inspect waits for the replies of connected members.
const inspectTimeout = 500 * time.Millisecond

// Inspect returns every member's acceptor state for a key, sorted by member name.
func Inspect(ctx context.Context, b *Bucket, key any) ([]MemberVote, error) {
	k, err := b.Key(key)
	if err != nil {
		return nil, err
	}
	cfg, _, _ := b.store.Driver.Membership()
	if cfg == nil {
		return nil, nil // there are no members before the first configuration
	}
	members, query := cfg.Members(), b.store.Driver.QueryMembers(cfg)
	defer query.Close()
	queried := query.Inspect(k)
	votes := make([]MemberVote, len(members))
	for i, n := range members {
		votes[i].Node = n.Name
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	for range queried {
		select {
		case env := <-query.Replies:
			if i := slices.Index(members, env.From); i >= 0 {
				a := env.Body.(paxos.Answer)
				votes[i] = MemberVote{Node: env.From.Name, Answered: true, Vote: a.Vote, Promised: a.Promised}
			}
		case <-ctx.Done():
		}
	}
	slices.SortFunc(votes, func(x, y MemberVote) int { return strings.Compare(x.Node, y.Node) })
	return votes, nil
}
