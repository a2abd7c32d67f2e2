package salvage

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

func id(name string) paxos.NodeID { return paxos.NodeID{Name: name, Incarnation: 1} }

func rev(counter uint64) paxos.Rev { return paxos.Rev{Counter: counter, Proposer: id("a")} }

var (
	three    = paxos.NewConfig(7, 3, []paxos.NodeID{id("a"), id("b"), id("c")})
	five     = paxos.NewConfig(7, 5, append(three.Members(), id("d"), id("e")))
	replaced = three.Replace(id("c"), id("d"))
	grown    = three.Grow()
	four     = grown.Add(id("d"))
)

// A node is the content of a directory.
type node struct {
	name   string
	state  paxos.MemberState
	writes []paxos.Write
	damage damage
}

func in(c paxos.Config, name string, writes ...paxos.Write) node {
	return node{name: name, state: paxos.MemberState{Config: &c}, writes: writes}
}

func (n node) done(epoch paxos.Epoch) node {
	n.state.Done = epoch
	return n
}

func (n node) caughtUp(epoch paxos.Epoch) node {
	n.state.CaughtUp = epoch
	return n
}

func openNodes(t *testing.T, nodes ...node) (*Survivors, error) {
	var dirs []string
	for _, n := range nodes {
		dir := t.TempDir()
		store, err := disk.Open(dir, n.name, 1)
		require.NoError(t, err)
		require.NoError(t, store.Append(append(slices.Clip(n.writes), paxos.Write{Kind: paxos.WriteMember, Member: &n.state})))
		require.NoError(t, store.Close())
		dirs = append(dirs, dir)
	}
	s, err := openWith(dirs, func(dir string) (reader, error) {
		r, err := disk.OpenReader(dir)
		return damagedReader{r, nodes[slices.Index(dirs, dir)].damage}, err
	})
	if err == nil {
		t.Cleanup(s.Close)
	}
	return s, err
}

func keyOf(bucket string, name any) paxos.Key {
	canonical, _ := term.Key(name)
	return paxos.Key(string(rune(len(bucket))) + bucket + string(canonical))
}

func vote(key paxos.Key, ballot uint64, e paxos.Entry) paxos.Write {
	held := paxos.Held{Ballot: rev(ballot), Entry: &e, Epoch: 1, Own: true}
	return paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: key, Promised: held.Ballot, Held: held}}
}

func live(key paxos.Key, at uint64, value paxos.Value, ties ...paxos.Tie) paxos.Write {
	return vote(key, at, paxos.Entry{Rev: rev(at), Value: value, Ties: ties})
}

// fetched returns the copy that a pass stores of a vote. It does not show its epoch.
func fetched(vote paxos.Write) paxos.Write {
	vote.Record.Held.Epoch = paxos.Proven
	return vote
}

func tombstone(key paxos.Key, at uint64) paxos.Write {
	return vote(key, at, paxos.Entry{Rev: rev(at), Tombstone: true})
}

func provisional(key paxos.Key, e paxos.Entry) paxos.Write {
	return paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: key, Provisional: &paxos.ProvisionalVote{Entry: &e, Need: 2}}}
}

func collected(key paxos.Key, at uint64) paxos.Write {
	return paxos.Write{Kind: paxos.WriteSlot, Slot: &paxos.SlotState{Slot: paxos.SlotOf(key), Floor: rev(at), Collected: rev(at)}}
}
