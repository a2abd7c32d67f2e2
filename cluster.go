package paxoskv

import (
	"cmp"
	"context"
	"reflect"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// ClusterInfo is this node's view of the cluster.
type ClusterInfo struct {
	// Size is the configured number of members.
	Size int
	// Nodes are the names of the connected nodes that run the store, including this one. Members
	// are the voting nodes among them.
	Nodes, Members []string
	// Seats are the names of all members, connected or not.
	Seats []string
	// Quorum reports whether a quorum of members is connected.
	Quorum bool
	// DiskStalled reports that a write to this node's data directory has been in flight for 2 s.
	// Until it completes the node cannot vote, and serves requests through the other members.
	DiskStalled bool
}

// Cluster returns this node's view of the cluster. The result is empty if the store is not running.
func (s *Store) Cluster() ClusterInfo {
	on, err := s.running()
	if err != nil {
		return ClusterInfo{}
	}
	return infoOf(on)
}

func infoOf(on *bucket.Store) ClusterInfo { return ClusterInfo(on.ClusterInfo()) }

// WatchCluster sends this node's view of the cluster and then each change, such as the loss or
// return of a quorum. A slow receiver gets only the latest view. The channel is closed when ctx is
// canceled or the store stops on this node.
func (s *Store) WatchCluster(ctx context.Context) (<-chan ClusterInfo, error) {
	on, err := s.scoped(ctx).running()
	if err != nil {
		return nil, err
	}
	infos := make(chan ClusterInfo)
	go func() {
		defer close(infos)
		for sent := (ClusterInfo{}); ; {
			changed := on.Driver.Changed()
			now, to := infoOf(on), infos
			if reflect.DeepEqual(now, sent) {
				to = nil
			}
			select {
			case to <- now:
				sent = now
			case <-changed:
			case <-on.Driver.Ended():
				return
			case <-ctx.Done():
				return
			}
		}
	}()
	return infos, nil
}

// Resize changes the number of members, one at a time, and waits for each step. If too few nodes
// are available for all steps, it changes nothing and returns ErrRefused with the cause and the
// remedy. A cluster of one grows in a single step, and needs a connected spare for each new seat.
//
// Each step waits until all members have merged after the previous one, which takes longer with
// more data. When Resize returns, new members may still be copying the data.
//
// Resize stops when ctx is canceled. The error then states the current size and what blocked the
// resize. That size is final unless the error is also ErrIndeterminate: members may have voted for
// the next step, which may still take effect. If another call requests a different size from this
// node meanwhile, the earlier call returns ErrRefused.
func (s *Store) Resize(ctx context.Context, size int) error {
	on, err := s.scoped(ctx).running()
	if err != nil {
		return err
	}
	if err := on.Gate.Enter(); err != nil {
		return err
	}
	defer on.Gate.Leave()
	done := make(chan error, 1)
	on.Driver.Resize(ctx, size, func(err error) { done <- err })
	return <-done
}

// MemberInfo is one member's acceptor state for a key.
type MemberInfo struct {
	Node string
	// Answered is false if the member did not reply in time. The fields below are then zero.
	Answered bool
	// Promised is the highest ballot that the member has promised, and Accepted is the ballot at
	// which it accepted its entry.
	Promised, Accepted Rev
	// Rev identifies the accepted entry. Erased reports that the entry is a tombstone.
	Rev    Rev
	Erased bool
	// Ties is the state of the entry's ties on this member: "holds", "suspect" (the connection to
	// the node of a tie is lost) or "gone".
	Ties string
	// Provisional reports that the member's vote for the entry is provisional. In a cluster of four
	// or more, a vote is provisional until the member learns that the entry is chosen.
	Provisional bool
}

// KeyInfo is a key's entry together with each member's state for that key.
type KeyInfo struct {
	// Entry is the key's entry; its Rev is zero if the key has no value.
	Entry
	// Members are sorted by name.
	Members []MemberInfo
}

// Info returns every member's state for a key, for diagnosis. It waits up to 500 ms for replies and
// needs no quorum: without one, the Entry is the last one that this node learned, and is marked
// Stale. A Stale Entry without a Rev does not show that the key is absent.
func (s *Store) Info(ctx context.Context, key any) (KeyInfo, error) {
	b, err := s.findBucket(ctx)
	if err != nil {
		return KeyInfo{}, err
	}
	d, err := bucket.Describe(ctx, b, s.toTerm(key))
	if err = cmp.Or(err, d.Err()); err != nil {
		return KeyInfo{}, err
	}
	if forms := s.formsOf(key); forms != nil && !d.Found {
		if list, err := bucket.Describe(ctx, b, forms.list); err == nil && list.Found {
			d = list
		}
	}
	info := KeyInfo{Entry: Entry{Key: key, Stale: d.NoQuorum}}
	if d.Found {
		info.Entry, err = s.entryOf(key, d.Answer, nil)
		if err != nil {
			return KeyInfo{}, err
		}
	}
	for _, m := range d.Members {
		info.Members = append(info.Members, memberInfo(m))
	}
	return info, nil
}

func memberInfo(m bucket.Member) MemberInfo {
	info := MemberInfo{Node: m.Node, Answered: m.State != bucket.NoAnswer, Promised: revOf(m.Promised),
		Accepted: revOf(m.Accepted), Erased: m.State == bucket.Erased, Ties: m.TieState, Provisional: m.Provisional}
	if m.Entry != nil {
		info.Rev = revOf(m.Entry.Rev)
	}
	return info
}
