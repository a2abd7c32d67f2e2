package machine

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// deployLab is a lab whose nodes, one per letter, exchange capabilities and stop cleanly.
type deployLab struct {
	*lab
	incarnation uint64
	// released are the nodes without capabilities, and persistent those that report a data
	// directory.
	released, persistent string
	// drop selects messages that are lost.
	drop func(paxos.Envelope) bool
	// further are the capabilities of the other nodes, besides paxos.CapLeave and paxos.CapSpace.
	further []paxos.Capability
}

// newDeployLab starts a cluster of members that store a key, and then the spares.
func newDeployLab(t *testing.T, members, spares string, configure ...func(*deployLab)) *deployLab {
	l := &deployLab{lab: newLab(t, len(members)), drop: func(paxos.Envelope) bool { return false }}
	for _, f := range configure {
		f(l)
	}
	l.up(members, len(members))
	l.run(1000)
	l.op(members[:1], paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"})
	l.up(spares, 99)
	l.run(1000)
	return l
}

// up starts nodes with a configured size.
func (l *deployLab) up(names string, size int) {
	for name := range strings.SplitSeq(names, "") {
		l.incarnation++
		l.start(name, l.incarnation, size)
		if strings.Contains(l.persistent, name) {
			n := l.Nodes[name]
			n.Member.Resume(l.incarnation, nil, paxos.SavedMarks{}, nil)
			n.Member.EnablePersistence()
		}
	}
}

// run advances the time, and exchanges capabilities meanwhile.
func (l *deployLab) run(ms int64) {
	for end := l.Now + ms; l.Now < end; {
		l.RunDropping(l.TickInterval, l.drop)
		for _, n := range l.All() {
			for _, peer := range l.All() {
				incarnation, _ := n.Member.NeedsCapabilities(peer.Name())
				var names []paxos.Capability
				if !strings.Contains(l.released, peer.Name()) {
					names = append(slices.Clone(l.further), paxos.CapLeave, paxos.CapSpace)
				}
				l.Input(n, func(out *paxos.Output) { n.SetCapabilities(l.Now, peer.Name(), incarnation, names, out) })
			}
		}
	}
}

// leave asks nodes to stop, at the same moment.
func (l *deployLab) leave(names string) {
	for name := range strings.SplitSeq(names, "") {
		l.Input(l.Nodes[name], func(out *paxos.Output) { l.Nodes[name].Leave(l.Now, out) })
	}
}

// stopLeft runs for a time, stops each node as soon as it may, and returns their names in order.
func (l *deployLab) stopLeft(ms int64) (stopped string) {
	for end := l.Now + ms; l.Now < end; {
		l.run(l.TickInterval)
		for _, n := range l.All() {
			if n.Member.Departure() == paxos.Left {
				l.Stop(n.Name())
				stopped += n.Name()
			}
		}
	}
	return stopped
}

// members returns the members in the configuration of a node.
func (l *deployLab) members(on string) string {
	return strings.Join(paxos.Names(l.Nodes[on].Member.Config().Members()), "")
}

func (l *deployLab) requireKey(on string) {
	l.t.Helper()
	require.Equal(l.t, paxos.Found, l.op(on, paxos.Request{Kind: paxos.Get, Key: "k"}).Kind)
	require.Empty(l.t, l.Nodes[on].Member.Config().DataLoss())
}

func is[B paxos.Body](e paxos.Envelope) bool {
	_, ok := e.Body.(B)
	return ok
}

func TestMembersThatStopTogetherHandOver(t *testing.T) {
	for members, spares := range map[string]string{"ab": "vw", "abc": "vwx", "abcd": "vwxy", "abcde": "vwxyz"} {
		l := newDeployLab(t, members, spares)
		l.leave(members)
		require.Len(t, l.stopLeft(8000), len(members))
		l.requireKey("v")
	}
}

func TestSingleStopKeepsTheSeat(t *testing.T) {
	l := newDeployLab(t, "abc", "x")
	l.leave("a")
	require.Equal(t, "a", l.stopLeft(100))
	l.run(paxos.DefaultTiming.Replace - 1000)
	require.Equal(t, "abc", l.members("x"))
}

func TestSlowReplyCausesNoHandover(t *testing.T) {
	l := newDeployLab(t, "abc", "x")
	l.drop = func(e paxos.Envelope) bool { return is[paxos.LeaveReply](e) && e.From.Name == "c" }
	l.leave("a")
	require.Empty(t, l.stopLeft(3000))
	require.Equal(t, "abc", l.members("x"))
}

func TestSecondStopWaitsForReplacementAndMerge(t *testing.T) {
	l := newDeployLab(t, "abc", "x")
	l.Stop("a")
	l.drop = is[paxos.MergeState]
	l.leave("b")
	require.Empty(t, l.stopLeft(3000))
	require.Equal(t, "bcx", l.members("x"))
	l.drop = func(paxos.Envelope) bool { return false }
	require.Equal(t, "b", l.stopLeft(5000))
	l.requireKey("x")
}

func TestStopDoesNotWaitInVain(t *testing.T) {
	for _, c := range []struct{ name, members, spares, persistent, stop string }{
		{"no spare", "abc", "", "", "abc"},
		{"too few spares", "abc", "x", "", "abc"},
		{"the spares stop too", "abc", "xyz", "", "abcxyz"},
		{"in-memory spares for persistent members", "abc", "xyz", "abc", "abc"},
		{"size 1", "a", "x", "", "a"},
	} {
		l := newDeployLab(t, c.members, c.spares, func(l *deployLab) { l.persistent = c.persistent })
		a := l.Nodes["a"]
		l.leave(c.stop)
		require.Equal(t, c.stop, l.stopLeft(100), c.name)
		require.EqualValues(t, 1, a.Member.Config().Epoch, c.name)
	}
}

// b has replied to a that it stays. a may stop whenever that reply arrives, so b must keep its
// state.
func TestMemberThatPromisedToStayKeepsItsSeat(t *testing.T) {
	l := newDeployLab(t, "abc", "xy")
	l.drop = func(e paxos.Envelope) bool {
		return e.To.Name == "a" && (is[paxos.LeaveReply](e) || is[paxos.Leave](e))
	}
	l.leave("a")
	l.run(100)
	l.leave("b")
	l.run(5000)
	require.Equal(t, "abc", l.members("x"))
}

// a is about to exit, and b does not know it. If b gave up its seat, its replacement could not
// merge.
func TestHandoverNeedsPromisesOfAllMembers(t *testing.T) {
	l := newDeployLab(t, "abc", "xy")
	l.Partition(l.Nodes["a"], l.Nodes["x"])
	l.Partition(l.Nodes["a"], l.Nodes["y"])
	l.leave("ab")
	require.Equal(t, paxos.Left, l.Nodes["a"].Member.Departure())
	l.run(5000)
	require.Equal(t, "abc", l.members("x"))
	require.Equal(t, "ab", l.stopLeft(5000))
	l.requireKey("x")
}

// In a cluster of two, the other member cannot choose the new configuration again alone.
func TestReplacedMemberWaitsUntilOthersAdopt(t *testing.T) {
	l := newDeployLab(t, "ab", "x")
	l.drop = func(e paxos.Envelope) bool { return is[paxos.ConfigChosen](e) || is[paxos.Hello](e) }
	l.leave("a")
	require.Empty(t, l.stopLeft(3000))
	require.Equal(t, []string{"bx", "ab"}, []string{l.members("a"), l.members("b")})
	l.drop = func(paxos.Envelope) bool { return false }
	require.Equal(t, "a", l.stopLeft(3000))
	l.requireKey("x")
}

func TestNewSpareArrivesWhenAllMembersVote(t *testing.T) {
	l := newDeployLab(t, "abc", "x")
	l.Stop("a")
	l.up("y", 99)
	l.drop = is[paxos.MergeState]
	l.run(5 * paxos.DefaultTiming.Replace)
	require.Equal(t, "bcx", l.members("y"))
	require.True(t, l.Nodes["x"].Member.Arrived(), "it had arrived before")
	require.False(t, l.Nodes["y"].Member.Arrived())
	require.Equal(t, []string{"x"}, l.Nodes["y"].Member.Unavailable())
	l.drop = func(paxos.Envelope) bool { return false }
	l.run(10_000)
	require.True(t, l.Nodes["y"].Member.Arrived())
}

// The relay may not have noticed yet that the member has stopped.
func TestNewSpareWaitsForMemberBehindRelay(t *testing.T) {
	l := newDeployLab(t, "abc", "x")
	l.up("y", 99)
	l.Partition(l.Nodes["y"], l.Nodes["a"])
	l.run(paxos.DefaultTiming.Replace)
	require.Empty(t, l.Nodes["y"].Member.Unavailable())
	require.False(t, l.Nodes["y"].Member.Arrived())
	l.run(3 * paxos.DefaultTiming.Replace)
	require.True(t, l.Nodes["y"].Member.Arrived())
}

func TestNewNameSpeedsUpReplacementAfterCleanStop(t *testing.T) {
	l := newDeployLab(t, "abc", "x")
	l.leave("a")
	l.stopLeft(100)
	l.up("y", 99)
	l.run(2000)
	require.Equal(t, "bcx", l.members("y"))
	require.True(t, l.Nodes["y"].Member.Arrived())
}

func TestSparesArriveInTurnWhileMembersCannotHandOver(t *testing.T) {
	l := newDeployLab(t, "abc", "zyx", func(l *deployLab) { l.released = "abc" })
	arrived := func() []string {
		return slices.DeleteFunc([]string{"x", "y", "z"}, func(name string) bool { return !l.Nodes[name].Member.Arrived() })
	}
	l.run(paxos.DefaultTiming.Replace)
	require.Equal(t, []string{"z"}, arrived())
	l.run(3 * paxos.DefaultTiming.Replace)
	require.Len(t, arrived(), 3, "z may be a standing spare")
}
