package disk

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// clusterOf is the state of a member of a, b and c. d has got a vote for a seat.
func clusterOf(self string) *paxos.MemberState {
	id := func(name string) paxos.NodeID { return paxos.NodeID{Name: name, Incarnation: 7} }
	c := paxos.Config{Cluster: 99, Former: 98, Epoch: 4, Size: 3,
		Seats: []paxos.Seat{{Node: id("a@1"), Since: 1}, {Node: id("b@1"), Since: 3, Replaced: true}, {Node: id("c@1"), Since: 1}},
		Reset: paxos.Reset{Epoch: 2, Sources: []paxos.NodeID{id("a@1"), id("c@1")}, Need: 2}}
	next := c.Replace(id("c@1"), id("d@1"))
	b := paxos.Ballot{Counter: 5, Proposer: id(self)}
	return &paxos.MemberState{Config: &c, Done: 3, Next: paxos.ConfigAcceptor{Promised: b, Vote: paxos.ConfigVote{Ballot: b, Config: &next}}}
}

var moved = Names{New: map[string]string{"a@1": "z@2", "b@1": "b@2", "c@1": "c@1", "d@1": "a@1"}}

// holding makes the directory of a member with some content, and returns that.
func holding(t *testing.T, name string, r *rand.Rand) (dir string, content []paxos.Write) {
	t.Helper()
	dir = memoryDir(t)
	s, err := Open(dir, name, 100)
	require.NoError(t, err)
	model := newModel()
	for range 15 {
		appendBoth(t, s, model, drawWrites(r))
	}
	last := []paxos.Write{{Kind: paxos.WriteMember, Member: clusterOf(name)}}
	for i := range 4 {
		w := record(fmt.Sprint("tied", i), 3, 2000)
		w.Record.Held.Entry.Ties = []paxos.Tie{{Kind: paxos.TieNode, Node: "b@1", Creation: 4}}
		last = append(last, w)
	}
	appendBoth(t, s, model, last)
	require.NoError(t, s.Close())
	return dir, state(model)
}

// ended is the content of a directory after a Rename, without the member: what was tied to a
// node is tied to a time long ago.
func ended(content []paxos.Write) []paxos.Write {
	ws := slices.Clone(content[1:])
	for i := range ws {
		if e := ws[i].Record.Held.Entry; e != nil && len(e.Ties) > 0 && e.Ties[0].Node != "" {
			gone := *e
			gone.Ties = []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1}}
			ws[i].Record.Held.Entry = &gone
		}
	}
	return ws
}

// A renamed directory has all that it had: records, promises, floors. Its member is the same
// one under another name, and so are all others that it knows.
func TestRenameKeepsState(t *testing.T) {
	for seed := range uint64(10) {
		dir, want := holding(t, "a@1", rand.New(rand.NewPCG(seed, 8)))
		_, err := Open(dir, "z@2", 1)
		require.ErrorIs(t, err, ErrOtherNode)
		require.ErrorContains(t, err, "paxoskv rename")
		r, err := Rename(dir, moved)
		require.NoError(t, err)
		require.Equal(t, "z@2", r.Node)
		require.Equal(t, "a@1", r.Was)
		_, err = Open(dir, "a@1", 1)
		require.ErrorIs(t, err, ErrOtherNode)

		self, got := reopened(t, dir, "z@2")
		require.Equal(t, paxos.NodeID{Name: "z@2", Incarnation: 100}, self)
		require.Equal(t, ended(want), got[1:])
		was, is := want[0].Member, got[0].Member
		require.Equal(t, r.Cluster, is.Config.Cluster)
		require.NotEqual(t, was.Config.Cluster, is.Config.Cluster)
		require.Equal(t, is.Config.Cluster, is.Next.Vote.Config.Cluster)
		require.Equal(t, []paxos.NodeID{{Name: "b@2", Incarnation: 7}, {Name: "c@1", Incarnation: 7}, {Name: "z@2", Incarnation: 7}}, is.Config.Members())
		require.Equal(t, []paxos.NodeID{{Name: "a@1", Incarnation: 7}, {Name: "b@2", Incarnation: 7}, {Name: "z@2", Incarnation: 7}}, is.Next.Vote.Config.Members())
		require.Equal(t, []paxos.NodeID{{Name: "z@2", Incarnation: 7}, {Name: "c@1", Incarnation: 7}}, is.Config.Reset.Sources)
		require.Equal(t, was.Next.Promised, is.Next.Promised)
		require.Equal(t, was.Done, is.Done)
		for _, n := range was.Config.Members() {
			require.Equal(t, was.Config.MergeEpoch(n), is.Config.MergeEpoch(paxos.NodeID{Name: moved.New[n.Name], Incarnation: 7}))
		}
	}
}

// All directories with the same names are one cluster, whatever was tried before. With other
// names, for another copy, or if the nodes ran in between, they are not.
func TestRenameDerivesClusterID(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 8))
	id := func(dir string, n Names) paxos.ClusterID {
		t.Helper()
		r, err := Rename(dir, n)
		require.NoError(t, err)
		return r.Cluster
	}
	a, _ := holding(t, "a@1", r)
	b, _ := holding(t, "b@1", r)
	all := id(a, moved)
	require.Equal(t, all, id(b, moved))
	require.Equal(t, all, id(a, moved), "again")

	typo := Names{New: map[string]string{"a@1": "zz@2", "b@1": "b@2", "c@1": "c@1", "d@1": "a@1"}}
	require.NotEqual(t, all, id(a, typo))
	require.Equal(t, all, id(a, moved), "corrected")
	copied := Names{New: moved.New, Copy: "monday"}
	require.NotEqual(t, all, id(a, copied))
	same := Names{New: map[string]string{"a@1": "a@1", "b@1": "b@1", "c@1": "c@1", "d@1": "d@1"}}
	require.NotContains(t, []paxos.ClusterID{99, all}, id(a, same), "a copy with the old names")

	require.Equal(t, all, id(a, moved))
	reopened(t, a, "z@2")
	_, err := Rename(a, moved)
	require.ErrorIs(t, err, ErrNames, "it has run as z@2")
	back := Names{New: map[string]string{"z@2": "a@1", "b@2": "b@1", "c@1": "c@1", "a@1": "d@1"}}
	require.NotContains(t, []paxos.ClusterID{99, all}, id(a, back))
	reopened(t, a, "a@1")
}

// Entries that are tied to the nodes, or to their processes, have ended with them. Others stay
// as they are, and so do promises above them.
func TestRenameExpiresNodeAndProcessTies(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, "a@1", 100)
	require.NoError(t, err)
	tied := func(key string, ties ...paxos.Tie) paxos.Write {
		w := record(key, 3, 10)
		w.Record.Promised.Counter = 8
		w.Record.Held.Own = true
		w.Record.Held.Entry.Ties = ties
		return w
	}
	outside := paxos.Tie{Kind: paxos.TieNode, Node: "app@1", Creation: 4}
	require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteMember, Member: clusterOf("a@1")},
		tied("node", paxos.Tie{Kind: paxos.TieNode, Node: "b@1", Creation: 4}),
		tied("process", outside, paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: "c@1", Creation: 4}),
		tied("outside", outside), tied("none")}))
	require.NoError(t, s.Close())
	_, err = Rename(dir, moved)
	require.NoError(t, err)
	_, got := reopened(t, dir, "z@2")
	found := 0
	for _, w := range got {
		if w.Kind != paxos.WriteRecord {
			continue
		}
		found++
		want := tied(string(w.Record.Key))
		switch w.Record.Key {
		case "node", "process":
			want.Record.Held.Entry.Ties = []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1}}
		case "outside":
			want.Record.Held.Entry.Ties = []paxos.Tie{outside}
		}
		require.Equal(t, want, w)
	}
	require.Equal(t, 4, found)
}

func TestRenameRefused(t *testing.T) {
	dir, want := holding(t, "a@1", rand.New(rand.NewPCG(2, 8)))
	for why, names := range map[string]map[string]string{
		"a part of the members":     {"a@1": "z@2"},
		"one without a vote":        {"a@1": "z@2", "b@1": "b@2", "c@1": "c@2"},
		"others":                    {"x@1": "x@2"},
		"no names":                  {},
		"one name for two":          {"a@1": "z@2", "b@1": "z@2", "c@1": "c@2", "d@1": "d@2"},
		"the name of one who stays": {"a@1": "b@1", "b@1": "b@1", "c@1": "c@2", "d@1": "d@2"},
		"an empty name":             {"a@1": "", "b@1": "b@2", "c@1": "c@2", "d@1": "d@2"},
	} {
		_, err := Rename(dir, Names{New: names})
		require.ErrorIs(t, err, ErrNames, why)
		t.Log(err)
	}
	_, got := reopened(t, dir, "a@1")
	require.Equal(t, want, got)

	s, err := Open(dir, "a@1", 1)
	require.NoError(t, err)
	_, err = Rename(dir, moved)
	require.ErrorIs(t, err, ErrLocked)
	require.NoError(t, s.Close())
	nowhere := filepath.Join(dir, "nowhere")
	_, err = Rename(nowhere, moved)
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.NoDirExists(t, nowhere)

	corrupt(t, segmentsIn(t, vfs.OS{}, dir)[0], "tied0")
	before := contentsOf(t, dir)
	_, err = Rename(dir, moved)
	require.ErrorIs(t, err, ErrDamaged)
	require.Equal(t, before, contentsOf(t, dir))
}

// A crash leaves the old names and all ties, or the new names. If the entries need several batches,
// a second Rename then completes the first.
func TestRenameIsAtomicOnPowerFailure(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		count, length int
		isOneBatch    bool
	}{{20, 2000, true}, {2, maxRenamingBytes, false}} {
		t.Run(fmt.Sprintf("%d values of %d", c.count, c.length), func(t *testing.T) {
			if !c.isOneBatch { // it takes longer than all quick tests of the package together
				parts.Long(t)
			}
			all := append(votes(c.count, c.length), record("untied", 1, 10), paxos.Write{Kind: paxos.WriteMember, Member: clusterOf("a@1")})
			for _, w := range all[:c.count] {
				w.Record.Held.Entry.Ties = []paxos.Tie{{Kind: paxos.TieNode, Node: "b@1", Creation: 4}}
			}
			initial, want := vfstest.New(vfstest.Options{}), stateAfter(all)
			s, _, err := tryStart(initial, "a@1", 100)
			require.NoError(t, err)
			require.NoError(t, s.Append(all))
			require.NoError(t, s.Close())
			isDone := false
			rename := func(fsys *vfstest.FS) error {
				_, err := renameWith(simulatedDir, moved, onSimulated(fsys))
				isDone = err == nil
				return err
			}
			crashEverywhere(t, initial, rename, func(fsys *vfstest.FS) {
				_, got, err := tryStart(fsys, "a@1", 1)
				if err == nil {
					require.False(t, isDone)
					require.Equal(t, want, got)
					return
				}
				require.ErrorIs(t, err, ErrOtherNode)
				if !isDone && !c.isOneBatch {
					_, err = renameWith(simulatedDir, moved, onSimulated(fsys))
					require.NoError(t, err)
				}
				_, got, err = tryStart(fsys, "z@2", 1)
				require.NoError(t, err)
				require.Equal(t, ended(want), got[1:])
			})
		})
	}
}

// The entries take far more than the reserve.
func TestRenameEndsManyTiesOnFullVolume(t *testing.T) {
	t.Parallel()
	fsys, all := vfstest.New(vfstest.Options{Size: 8 << 20}), votes(1200, 4000)
	for _, w := range all {
		w.Record.Held.Entry.Ties = []paxos.Tie{{Kind: paxos.TieNode, Node: nodeA}}
	}
	s, err := openWith(simulatedDir, nodeA, 1, options{fs: fsys})
	require.NoError(t, err)
	appendInBatches(t, s, all)
	require.NoError(t, s.Close())
	fsys.TakeFreeSpace(false)
	_, err = renameWith(simulatedDir, Names{New: map[string]string{nodeA: nodeA}}, s.options)
	require.NoError(t, err)
	s, err = openWith(simulatedDir, nodeA, 1, s.options)
	require.NoError(t, err)
	require.Equal(t, ended(stateAfter(all)), state(replica(t, s))[1:])
}

func TestRenameExpiresTiesOfProvisionalVotes(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, "a@1", 100)
	require.NoError(t, err)
	outside := provisionalVote("outside", 3, paxos.Tie{Kind: paxos.TieNode, Node: "app@1", Creation: 4})
	require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteMember, Member: clusterOf("a@1")}, outside,
		provisionalVote("renamed", 3, paxos.Tie{Kind: paxos.TieNode, Node: "b@1", Creation: 4})}))
	require.NoError(t, s.Close())
	_, err = Rename(dir, moved)
	require.NoError(t, err)
	_, got := reopened(t, dir, "z@2")
	require.Subset(t, got, []paxos.Write{outside, provisionalVote("renamed", 3, paxos.Tie{Kind: paxos.TieTime, Deadline: 1})})
}

// After a shrink, the configuration still refers to the removed member as a source of state.
func TestRenameErrorNamesRemovedMember(t *testing.T) {
	c := clusterOf("a@1").Config
	c.Reset.Sources = append(c.Reset.Sources, paxos.NodeID{Name: "e@1", Incarnation: 7})
	o, names := owner{name: "a@1", state: &paxos.MemberState{Config: c}}, Names{New: map[string]string{"a@1": "a@2", "b@1": "b@2"}}
	_, err := names.rename(o)
	require.ErrorIs(t, err, ErrNames)
	require.ErrorContains(t, err, "missing")
	require.ErrorContains(t, err, ": c@1, e@1 (removed")
	names.New["c@1"], names.New["e@1"] = "c@2", "e@1"
	_, err = names.rename(o)
	require.NoError(t, err)
}
