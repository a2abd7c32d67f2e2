package paxoskv

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/paxoskv/paxoskv/actors/acceptor"
	"github.com/paxoskv/paxoskv/actors/cluster/seats"
	"github.com/paxoskv/paxoskv/actors/learner"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
)

// ClusterInfo is what this node knows about the cluster.
type ClusterInfo struct {
	// Size is how many members the cluster should have.
	Size int
	// Nodes are the names of the connected nodes that run the store, including this one.
	// Members are those of them that have a seat, and so a vote.
	Nodes, Members []string
	// Seats are all members, connected or not.
	Seats []string
	// Quorum says whether enough members are connected to decide anything.
	Quorum bool
	// DiskStalled reports that a write to this node's data directory has been in flight for 2 s. Until it
	// completes the node cannot vote, and serves requests through the other members.
	DiskStalled bool
}

// Cluster returns what this node knows about the cluster. The result is empty if the
// store is not running.
func (s *Store) Cluster() ClusterInfo {
	on, err := s.running()
	if err != nil {
		return ClusterInfo{}
	}
	return infoOf(on)
}

func infoOf(on *store.Store) (i ClusterInfo) {
	on.View(func(m *seats.Member) {
		i = ClusterInfo{Size: m.Size(), Nodes: paxos.Names(m.Nodes()), Members: paxos.Names(m.Up()),
			Seats: paxos.Names(m.Config().Members()), Quorum: m.Quorum()}
	})
	slices.Sort(i.Nodes)
	i.DiskStalled = on.DiskStalled()
	return i
}

// WatchCluster reports what this node knows about the cluster, and then each change, such as a
// quorum that is lost or reached, until ctx ends. Then the channel is closed; it is also closed
// if the store ends on this node. A slow receiver gets only the latest.
func (s *Store) WatchCluster(ctx context.Context) (<-chan ClusterInfo, error) {
	on, err := s.running()
	if err != nil {
		return nil, err
	}
	infos := make(chan ClusterInfo)
	go func() {
		defer close(infos)
		for told := (ClusterInfo{}); ; {
			changed := on.Changed()
			now, to := infoOf(on), infos
			if reflect.DeepEqual(now, told) {
				to = nil
			}
			select {
			case to <- now:
				told = now
			case <-changed:
			case <-on.Ended():
				return
			case <-ctx.Done():
				return
			}
		}
	}()
	return infos, nil
}

// Resize changes how many members the cluster has, in steps of one, and waits for each. If the
// nodes that are there are not enough for all steps, it changes nothing and returns ErrRefused,
// with the reason and what to do.
//
// It stops when ctx ends. The error says which size the cluster has then, and what held up the
// resize. That size stays, unless the error is also ErrIndeterminate: then members may have voted
// for the next step already, and it may still come. If another call asks this node for another
// size meanwhile, the earlier one returns ErrRefused.
func (s *Store) Resize(ctx context.Context, size int) error {
	on, err := s.running()
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	on.Resize(ctx, size, func(err error) { done <- err })
	return <-done
}

// MemberInfo is what one member holds for a key.
type MemberInfo struct {
	Node string
	// Answered is false if the member did not answer in time; the other fields are then
	// empty.
	Answered bool
	// Promised is the highest round in which the member takes part, and Accepted the one
	// in which it accepted what it holds.
	Promised, Accepted Rev
	// Rev identifies the entry that it holds. Erased says that this is a tombstone: the
	// key was erased.
	Rev    Rev
	Erased bool
	// Ties is what the member knows about the ties of the entry: "holds", "suspect" if it
	// has lost the connection to a node, or "gone".
	Ties string
}

// KeyInfo is what the members hold for a key.
type KeyInfo struct {
	// Entry is the key's entry; its Rev is zero if the key has no value.
	Entry
	// Members are sorted by name.
	Members []MemberInfo
}

// Info returns what every member holds for a key, to find out what is wrong. It waits
// half a second for members that do not answer, and needs no quorum: without one, the
// Entry is what this node learned last, and is marked as Stale.
func (s *Store) Info(ctx context.Context, key any) (KeyInfo, error) {
	b, err := s.findBucket(ctx)
	if err != nil {
		return KeyInfo{}, err
	}
	held, err := acceptor.Inspect(ctx, b, key)
	if err != nil {
		return KeyInfo{}, err
	}
	info := KeyInfo{Entry: Entry{Key: key}}
	a, _, err := learner.Look(ctx, b, key)
	if err == nil {
		info.Entry, err = entryOf(key, a, nil)
	}
	if err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrNoQuorum) {
		return KeyInfo{}, err
	}
	for _, h := range held {
		info.Members = append(info.Members, memberInfo(h))
	}
	return info, nil
}

func memberInfo(h store.MemberVote) MemberInfo {
	m := MemberInfo{Node: h.Node, Answered: h.Answered, Promised: revOf(h.Promised), Accepted: revOf(h.Vote.Ballot)}
	if e := h.Vote.Entry; e != nil {
		m.Rev, m.Erased = revOf(e.Rev), e.Tombstone
		if e.Live() {
			m.Ties = h.Vote.Tie.String()
		}
	}
	return m
}
