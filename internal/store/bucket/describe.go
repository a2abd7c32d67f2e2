package bucket

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// Description is the state of a key, for diagnosis.
type Description struct {
	// Members are sorted by name.
	Members []Member
	// Answer is the key's entry if Found is set.
	Answer
	Found bool
	// NoQuorum reports that there is no quorum. The entry is then the last one that this node
	// learned.
	NoQuorum bool
	// ReadErr is the error of reading the entry; nil if it was read, or if the key has none.
	ReadErr error
}

// Err returns ReadErr, unless the cause is only the lack of a quorum.
func (d *Description) Err() error {
	if errors.Is(d.ReadErr, status.ErrNoQuorum) {
		return nil
	}
	return d.ReadErr
}

// Member is one member's acceptor state for a key.
type Member struct {
	Node               string
	State              RecordState
	Promised, Accepted paxos.Ballot
	// Entry is the accepted entry if State is Live or Erased. For an intent it is the entry that
	// the intent replaces.
	Entry *paxos.Entry
	// Provisional reports that the member's vote for Entry is provisional.
	Provisional bool
	// TieState is holds, suspect or gone if State is Live, and otherwise empty.
	TieState string
}

// RecordState classifies what a member stores for a key. Its values appear in info replies and in
// the HTTP API.
type RecordState string

// The states of a record.
const (
	NoAnswer RecordState = "no_answer"
	Nothing  RecordState = "nothing"
	Erased   RecordState = "erased"
	Live     RecordState = "live"
)

// Describe returns a key's entry and every member's state for the key. It does not wait for a
// quorum, and fails only if the key is invalid.
func Describe(ctx context.Context, b *Bucket, key any) (d Description, err error) {
	d.Members, err = DescribeMembers(ctx, b, key)
	if err != nil {
		return d, err
	}
	d.Answer, err = Read(ctx, b, Query{Key: key, Policy: driver.Return})
	d.NoQuorum = errors.Is(err, status.ErrNoQuorum)
	if d.NoQuorum {
		d.Answer, err = Read(ctx, b, Query{Key: key, Policy: driver.Return, Stale: true})
	}
	d.Found = err == nil
	if !errors.Is(err, status.ErrNotFound) {
		d.ReadErr = err
	}
	return d, nil
}

// DescribeMembers is Describe without the read of the entry.
func DescribeMembers(ctx context.Context, b *Bucket, key any) ([]Member, error) {
	votes, err := Inspect(ctx, b, key)
	members := make([]Member, len(votes))
	for i, v := range votes {
		m := Member{Node: v.Node, Promised: v.Promised, Accepted: v.Vote.Ballot, Entry: v.Vote.Entry}
		if p := v.Vote.Provisional; p != nil {
			m.Accepted, m.Entry, m.Provisional, v.Vote.Tie = p.Entry.Rev, p.Entry, true, p.Tie
		}
		if m.Entry.IsIntent() { // its transaction may still abort
			before, err := txn.Predecessor(m.Entry)
			if err != nil {
				return nil, err
			}
			m.Entry = before
		}
		switch {
		case !v.Answered:
			m.State = NoAnswer
		case m.Entry == nil:
			m.State = Nothing
		case m.Entry.Tombstone:
			m.State = Erased
		default:
			m.State, m.TieState = Live, v.Vote.Tie.String()
		}
		members[i] = m
	}
	return members, err
}
