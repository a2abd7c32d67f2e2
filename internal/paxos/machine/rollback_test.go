package machine

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// directory is the data directory of a node in a diskLab.
type directory struct {
	self         paxos.NodeID
	writes       []paxos.Write
	runs         []paxos.Run
	marks        paxos.SavedMarks
	capabilities []paxos.MemberCapabilities
	// capabilitiesVersion is their version in the running incarnation.
	capabilitiesVersion uint64
	// hasLostState is set until the node has a new member ID.
	hasLostState bool
}

// diskLab is a lab whose nodes have data directories and exchange capabilities.
type diskLab struct {
	*lab
	size        int
	dirs        map[string]directory
	incarnation uint64
	// released is the name of a node that has no capabilities.
	released string
	// capabilities are those of the nodes that have other ones than paxos.CapMarks.
	capabilities map[string][]paxos.Capability
	// unreported is the name of a node whose capabilities do not arrive.
	unreported string
	// stalled is the name of a node whose disk completes no write.
	stalled string
	// drop, if set, selects messages that are lost.
	drop func(paxos.Envelope) bool
	// foundBytes is the paxos.Timing.FoundBytes of the nodes that start from now on.
	foundBytes int
}

// checkTime is more than a member needs to end its check without the disconnected members.
var checkTime = 3 * paxos.DefaultTiming.Round

// newDiskLab starts a cluster with one member for each letter.
func newDiskLab(t *testing.T, names string) *diskLab {
	l := &diskLab{lab: newLab(t, len(names)), size: len(names), dirs: make(map[string]directory)}
	l.up(names)
	l.Run(checkTime)
	require.Equal(t, names, l.voters())
	return l
}

// up starts nodes from their directories.
func (l *diskLab) up(names string) {
	for name := range strings.SplitSeq(names, "") {
		l.incarnation += 10
		life, d := paxos.NodeID{Name: name, Incarnation: l.incarnation}, l.dirs[name]
		if d.self.IsZero() {
			d.self = life
		}
		timing := paxos.DefaultTiming
		timing.FoundBytes = l.foundBytes
		n := newLabNode(d.self, NewNode(d.self, uint32(l.incarnation), l.size, l.incarnation, timing))
		n.EnablePersistence()
		for _, w := range d.writes {
			n.Load(w)
		}
		if d.hasLostState {
			n.LoadLostState()
		}
		n.LoadCapabilities(d.capabilities)
		d.capabilitiesVersion = 0
		earlier := d.runs[max(len(d.runs)-paxos.MaxRuns, 0):]
		l.Input(n, func(out *paxos.Output) {
			if name == l.released {
				n.Continue(l.Now, life, out)
			} else {
				n.Resume(l.Now, life, earlier, d.marks, out)
			}
		})
		d.runs = append(slices.Clone(d.runs), paxos.Run{Incarnation: life.Incarnation})
		l.dirs[name] = d
		l.Join(n)
	}
}

// down stops nodes, which save their marks.
func (l *diskLab) down(names string) {
	for name := range strings.SplitSeq(names, "") {
		d := l.dirs[name]
		d.marks = l.Nodes[name].Member.SavedMarks()
		l.dirs[name] = d
		l.Stop(name)
	}
}

// drive does what the driver of a node does between two messages: it requests and saves
// capabilities, and commits.
func (l *diskLab) drive(n *labNode) {
	name := n.id.Name
	for peer := range l.Nodes {
		if incarnation, needs := n.Member.NeedsCapabilities(peer); needs && name != l.released && peer != l.unreported {
			names := []paxos.Capability{paxos.CapMarks}
			if other, ok := l.capabilities[peer]; ok {
				names = other
			}
			if peer == l.released {
				names = nil
			}
			l.Input(n, func(out *paxos.Output) { n.SetCapabilities(l.Now, peer, incarnation, names, out) })
		}
	}
	if d, v := l.dirs[name], n.View(); d.capabilitiesVersion != v.CapabilitiesVersion() {
		d.capabilities, d.capabilitiesVersion = v.SavedCapabilities(), v.CapabilitiesVersion()
		l.dirs[name] = d
	}
	if name == l.stalled {
		return
	}
	for ws := n.Writes(); ws != nil; ws = n.Writes() {
		d := l.dirs[name]
		d.writes, d.runs = slices.Concat(d.writes, ws), slices.Clone(d.runs)
		d.runs[len(d.runs)-1].Commits++
		for _, w := range ws {
			if w.Kind == paxos.WriteSelf {
				d.self, d.hasLostState = *w.Self, false
			}
		}
		l.dirs[name] = d
		l.Input(n, func(out *paxos.Output) { n.Written(l.Now, out) })
	}
}

func (l *diskLab) Run(ms int64) {
	for end := l.Now + ms; l.Now < end; l.Now += 100 {
		for _, n := range l.All() {
			l.Tick(n)
			l.drive(n)
		}
		for e := range l.Pending {
			require.False(l.t, e.To.Name == l.released && paxos.Requires(e.Body) != "", "a %T for a node that cannot decode it", e.Body)
			if n := l.Nodes[e.To.Name]; n != nil && (l.drop == nil || !l.drop(e)) {
				l.Deliver(e)
				l.drive(n)
			}
		}
	}
}

// put returns the value that a key has after a put.
func (l *diskLab) put(at string, key paxos.Key, value paxos.Value) paxos.Value {
	op := l.Begin(l.Nodes[at], paxos.Request{Kind: paxos.Put, Key: key, Value: value})
	l.Run(checkTime)
	require.NotNil(l.t, l.Results[op].Entry, "the put of %s at %s", key, at)
	return l.Results[op].Entry.Value
}

// voters returns the names of the nodes that vote.
func (l *diskLab) voters() string {
	var names []string
	for name, n := range l.Nodes {
		if n.Member.Voting() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, "")
}

// rollBack has a key chosen, stops a node, and returns its directory to the state before that put.
func (l *diskLab) rollBack(name string) (snapshot directory) {
	snapshot = l.dirs[name]
	require.EqualValues(l.t, "alice", l.put("a", "owner", "alice"))
	l.down(name)
	l.dirs[name] = snapshot
	return snapshot
}

// requireRejoined requires that a node votes under a later member ID than that of a snapshot, and
// has merged the key.
func (l *diskLab) requireRejoined(snapshot directory) {
	l.t.Helper()
	n := l.Nodes[snapshot.self.Name]
	require.True(l.t, n.Member.Self().Follows(snapshot.self))
	require.Equal(l.t, n.Member.Self(), l.dirs[snapshot.self.Name].self)
	require.True(l.t, n.Member.Voting())
	require.True(l.t, n.Acceptor.HasLiveEntry(l.Now, "owner"))
}

func TestRolledBackMemberRejoins(t *testing.T) {
	l := newDiskLab(t, "abc")
	l.down("c")
	snapshot := l.rollBack("b")
	l.up("cb")
	require.False(t, l.Nodes["b"].Member.Voting())
	l.Run(checkTime)
	l.requireRejoined(snapshot)
	l.down("a")
	require.EqualValues(t, "alice", l.put("c", "owner", "bob"))

	l.down("b")
	l.up("ab")
	l.Run(checkTime)
	require.Equal(t, "abc", l.voters())
	require.Equal(t, l.dirs["b"].self, l.Nodes["b"].id, "a restart keeps the new ID")
}

// The only member that saw the lost write is down. The third member has learned the mark from it,
// and has saved it.
func TestMarksSpreadAndSurviveRestarts(t *testing.T) {
	l := newDiskLab(t, "abc")
	l.down("c")
	snapshot := l.rollBack("b")
	l.up("c")
	l.Run(checkTime)
	l.down("ac")
	l.up("cb")
	l.Run(checkTime)
	require.Equal(t, "c", l.voters())
	require.Equal(t, paxos.RolledBack, l.Nodes["b"].Member.Standing())
	require.False(t, l.Nodes["c"].Member.Quorum(), "the rolled-back member does not count")

	l.down("b")
	l.up("b")
	require.Equal(t, paxos.RolledBack, l.Nodes["b"].Member.Standing(), "it has saved the evidence")
	l.up("a")
	l.Run(checkTime)
	l.requireRejoined(snapshot)
}

// A rollback that no connected member can prove is detected when a member with the evidence
// returns, also after the rolled-back member has restarted and written again.
func TestRollbackIsDetectedLate(t *testing.T) {
	l := newDiskLab(t, "abc")
	l.down("c")
	snapshot := l.rollBack("b")
	l.down("a")
	l.up("bc")
	require.EqualValues(t, "v", l.put("b", "other", "v"))
	l.drop = func(e paxos.Envelope) bool { _, marks := e.Body.(paxos.Marks); return marks && e.From.Name == "a" }
	l.up("a") // it learns the newer marks before it can send the evidence
	l.Run(checkTime)
	l.drop = nil
	l.Run(checkTime)
	l.requireRejoined(snapshot)
}

func TestCheckWaitsForQuorum(t *testing.T) {
	l := newDiskLab(t, "abcde")
	l.down("abcde")
	l.up("ab")
	l.Run(checkTime)
	require.Empty(t, l.voters())

	delete(l.dirs, "c")
	l.up("c")
	l.Run(checkTime)
	require.Empty(t, l.voters(), "a node that lost its directory has no marks")

	l.up("d")
	l.Run(paxos.DefaultTiming.Round / 2)
	require.Empty(t, l.voters(), "the last member gets time to connect")
	l.Run(2 * checkTime)
	require.Equal(t, "abcd", l.voters())
}

// Until its check has ended, a member neither votes on a configuration nor serves a merge.
func TestCheckingMemberIgnoresMembershipRequests(t *testing.T) {
	l := newDiskLab(t, "abc")
	l.down("b")
	l.drop = func(e paxos.Envelope) bool { _, marks := e.Body.(paxos.Marks); return marks }
	l.up("b")
	l.Run(checkTime)
	require.Equal(t, "ac", l.voters())
	a, b := l.Nodes["a"], l.Nodes["b"]
	replies := func(q paxos.Body) bool {
		l.Queue = nil
		l.Deliver(paxos.Envelope{From: a.id, To: b.id, Cluster: a.Member.Config().Cluster, Epoch: a.Member.Config().Epoch, Body: q})
		l.drive(b)
		return len(l.Queue) > 0
	}
	requests := []paxos.Body{paxos.MergeRequest{Until: 1}, paxos.ConfigPrepare{Ballot: paxos.Ballot{Counter: 99, Proposer: a.id}, Recovery: true}}
	for _, q := range requests {
		require.False(t, replies(q), "%T", q)
	}
	l.drop = nil
	l.Run(checkTime)
	for _, q := range requests {
		require.True(t, replies(q), "%T", q)
	}
}

// Marks for an earlier incarnation may lack what that incarnation wrote after they were sent.
func TestLateMarksDoNotEndCheck(t *testing.T) {
	l := newDiskLab(t, "abc")
	var late []paxos.Envelope
	l.drop = func(e paxos.Envelope) bool {
		if _, marks := e.Body.(paxos.Marks); marks && e.To.Name == "b" {
			late = append(late, e)
			return true
		}
		return false
	}
	l.down("b")
	l.up("b")
	l.Run(checkTime)
	early := slices.Clone(late)
	require.NotEmpty(t, early)
	l.down("b")
	l.up("b")
	l.Run(checkTime)
	for _, e := range early {
		l.Deliver(e)
	}
	require.Equal(t, "ac", l.voters())
}

// A write during the check can hold a reservation. So it is reported when the check ends, without a
// further write.
func TestWritesDuringCheckAreReported(t *testing.T) {
	l := newDiskLab(t, "abc")
	l.down("b")
	l.drop = func(e paxos.Envelope) bool { _, marks := e.Body.(paxos.Marks); return marks }
	l.up("b")
	l.Run(checkTime)
	b := l.Nodes["b"]
	l.Input(b, func(out *paxos.Output) {
		b.runReplica(out, func(w *paxos.Output) { b.Member.Reserve(l.Now+1e6, 0, w) })
	})
	l.drive(b)
	mark := paxos.Mark{Member: b.id, Incarnation: b.ProposerID().Incarnation, Commits: 1}
	require.NotContains(t, b.Member.SavedMarks().Marks, mark)
	l.drop = nil
	l.Run(checkTime)
	require.Contains(t, l.Nodes["a"].Member.SavedMarks().Marks, mark)
}

// One member with newer state must not make a majority discard what it has written since it was
// restored.
func TestRolledBackMajorityKeepsItsState(t *testing.T) {
	l := newDiskLab(t, "abc")
	b, c := l.dirs["b"], l.dirs["c"]
	l.put("a", "owner", "alice")
	l.down("abc")
	l.dirs["b"], l.dirs["c"] = b, c
	l.up("bc")
	l.put("b", "other", "v")
	l.up("a")
	l.Run(10 * checkTime)
	require.Equal(t, "a", l.voters())
	for _, name := range []string{"b", "c"} {
		require.Equal(t, paxos.RolledBack, l.Nodes[name].Member.Standing())
		require.True(t, l.Nodes[name].Acceptor.HasLiveEntry(l.Now, "other"))
	}
}

// A copy of all directories is a cluster, even if the restore leaves the newer marks files in
// place.
func TestRestoreOfAllDirectoriesIsNoRollback(t *testing.T) {
	l := newDiskLab(t, "abc")
	copies := []directory{l.dirs["a"], l.dirs["b"], l.dirs["c"]}
	l.put("a", "owner", "alice")
	l.down("abc")
	for _, d := range copies {
		d.marks = l.dirs[d.self.Name].marks
		l.dirs[d.self.Name] = d
	}
	l.up("abc")
	l.Run(checkTime)
	require.Equal(t, "abc", l.voters())
	require.EqualValues(t, "bob", l.put("a", "owner", "bob"))
}

// A directory records only its latest incarnations. A mark of an earlier one is no evidence.
func TestMarkOlderThanAllRunsIsNoEvidence(t *testing.T) {
	l := newDiskLab(t, "abc")
	l.put("a", "owner", "alice")
	self := l.dirs["b"].self
	for range paxos.MaxRuns + 1 {
		l.down("b")
		l.up("b")
	}
	l.Run(checkTime)
	require.Equal(t, "abc", l.voters())
	require.Equal(t, self, l.Nodes["b"].Member.Self())
}

func TestRollbackIsDetectedBesideReleasedMember(t *testing.T) {
	l := newDiskLab(t, "abc")
	l.down("c")
	l.released = "c"
	l.up("c")
	l.Run(checkTime)
	snapshot := l.rollBack("b")
	l.up("b")
	l.Run(checkTime)
	l.requireRejoined(snapshot)
}
