package disk

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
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
func holding(t *testing.T, name string, r *rand.Rand, sectors int) (dir string, content []paxos.Write) {
	t.Helper()
	dir = memoryDir(t)
	s, err := openWith(dir, name, 100, sectors)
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

func reopened(t *testing.T, dir, name string) (self paxos.NodeID, content []paxos.Write) {
	t.Helper()
	s, err := Open(dir, name, 1)
	require.NoError(t, err)
	defer s.Close()
	return s.Self(), state(replica(t, s))
}

// A renamed directory has all that it had: records, promises, floors. Its member is the same
// one under another name, and so are all others that it knows.
func TestRenameKeepsState(t *testing.T) {
	for seed := range uint64(10) {
		dir, want := holding(t, "a@1", rand.New(rand.NewPCG(seed, 8)), 30)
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
	a, _ := holding(t, "a@1", r, 30)
	b, _ := holding(t, "b@1", r, 30)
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
	dir, want := holding(t, "a@1", rand.New(rand.NewPCG(2, 8)), 30)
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

	b, err := os.ReadFile(filepath.Join(dir, JournalNames[0]))
	require.NoError(t, err)
	b[20] ^= 1
	require.NoError(t, os.WriteFile(filepath.Join(dir, JournalNames[0]), b, 0o600))
	_, err = Rename(dir, moved)
	require.ErrorIs(t, err, ErrDamaged)
}

// A power cut leaves any of the pages that were written, and the last meta page only if it has
// all others. So the directory has the old names or the new ones, and everything that it held.
func TestRenameIsAtomicOnPowerFailure(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 8))
	dir, want := holding(t, "a@1", r, 30)
	reopened(t, dir, "a@1") // so that all is in the tree, and Rename is one transaction
	before := filesIn(t, dir)
	_, err := Rename(dir, moved)
	require.NoError(t, err)
	after := filesIn(t, dir)
	require.Equal(t, before.journals, after.journals)
	_, got := reopened(t, dir, "z@2")
	require.Equal(t, ended(want), got[1:])

	var written []int
	for at := 2 * pageSize; at < len(after.tree); at += pageSize {
		if at >= len(before.tree) || !slices.Equal(before.tree[at:at+pageSize], after.tree[at:at+pageSize]) {
			written = append(written, at)
		}
	}
	require.Greater(t, len(written), 1)
	for range 40 {
		cut := files{slices.Clone(before.tree), before.journals}
		cut.tree = append(cut.tree, make([]byte, len(after.tree)-len(before.tree))...)
		for _, at := range written {
			if r.IntN(2) == 0 {
				copy(cut.tree[at:at+pageSize], after.tree[at:])
			}
		}
		cut.put(t, dir)
		_, got := reopened(t, dir, "a@1")
		require.Equal(t, want, got)
	}
}

// unpack returns the directories of three nodes, node1@127.0.0.1 and so on, of a release that
// wrote a format. They held config, a binary, late and tied.
func unpack(t *testing.T, format int) (dir string) {
	t.Helper()
	dir = t.TempDir()
	f, err := os.Open(fmt.Sprintf("testdata/format%d.tar.gz", format))
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	for all := tar.NewReader(z); ; {
		h, err := all.Next()
		if err == io.EOF {
			return dir
		}
		require.NoError(t, err)
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.Typeflag == tar.TypeDir {
			require.NoError(t, os.Mkdir(path, 0o700))
			continue
		}
		b, err := io.ReadAll(all)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, b, 0o600))
	}
}

// What earlier releases wrote opens whole, with the old names and with new ones.
func TestFilesOfReleasedFormatsOpen(t *testing.T) {
	three := map[string]string{"node1@127.0.0.1": "a@1", "node2@127.0.0.1": "b@1", "node3@127.0.0.1": "node3@127.0.0.1"}
	for format := formatNoJournals; format <= formatIntents; format++ {
		names := Names{New: maps.Clone(three)}
		if format == formatProvisional {
			names.New["node4@127.0.0.1"], names.New["node5@127.0.0.1"] = "d@1", "e@1"
		}
		dir, clusters := unpack(t, format), map[paxos.ClusterID]bool{}
		for old, name := range names.New {
			was, before := reopened(t, filepath.Join(dir, old), old)
			r, err := Rename(filepath.Join(dir, old), names)
			require.NoError(t, err)
			clusters[r.Cluster] = true
			is, after := reopened(t, filepath.Join(dir, old), name)
			require.Equal(t, was.Incarnation, is.Incarnation)
			require.Len(t, after, len(before))
			live := 0
			for _, w := range before {
				if w.Record.Held.Entry.Live() {
					live++
				}
			}
			require.Equal(t, ended(before), after[1:])
			require.GreaterOrEqual(t, live, 3, "%s, format %d", old, format)
		}
		require.Len(t, clusters, 1)
	}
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
