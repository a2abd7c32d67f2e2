package machine

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// unknownAfterRestart stops c, restarts the other members together without saved
// capabilities, as after release 0.4, and returns the member that a knows nothing about.
func (l *diskLab) unknownAfterRestart() string {
	l.down("cab")
	for name, d := range l.dirs {
		d.capabilities = nil
		l.dirs[name] = d
	}
	l.up("ab")
	l.Run(checkTime)
	return l.unknownAt("a", paxos.CapSwap)
}

// unknownAt returns the member of which a node does not know whether it has a capability.
func (l *diskLab) unknownAt(node string, c paxos.Capability) string {
	name, _ := l.Nodes[node].View().UnknownMember(c)
	return name
}

// restartWith restarts nodes with the given capabilities.
func (l *diskLab) restartWith(names string, capabilities ...paxos.Capability) {
	l.down(names)
	for name := range strings.SplitSeq(names, "") {
		l.capabilities[name] = capabilities
	}
	l.up(names)
	l.Run(checkTime)
}

// newTxnLab starts three members that have paxos.CapTxn.
func newTxnLab(t *testing.T) *diskLab {
	l := newDiskLab(t, "abc")
	l.capabilities = make(map[string][]paxos.Capability)
	l.restartWith("abc", paxos.CapMarks, paxos.CapTxn)
	return l
}

func TestCapabilitiesSurviveRestarts(t *testing.T) {
	l := newTxnLab(t)
	l.down("c")
	for range 2 { // the second restart needs what the first has loaded
		l.restartWith("ab", paxos.CapMarks, paxos.CapTxn)
		require.Empty(t, l.unknownAt("a", paxos.CapTxn))
		require.True(t, l.Nodes["a"].Member.AllSupport(paxos.CapTxn))
		require.Equal(t, paxos.SupportUnknown, l.Nodes["a"].Member.Supports("c", paxos.CapTxn), "messages need a report")
	}
}

func TestDowngradeReplacesSavedCapabilities(t *testing.T) {
	l := newTxnLab(t)
	l.restartWith("c", paxos.CapMarks)
	l.down("c")
	l.restartWith("ab", paxos.CapMarks, paxos.CapTxn)
	require.Equal(t, "c", l.unknownAt("a", paxos.CapTxn))

	a := l.Nodes["a"]
	lacking, _ := a.View().Lacking(paxos.CapTxn)
	require.Empty(t, lacking, "c may have been upgraded while a was down")
	a.SetLastCapabilities("c", paxos.Supported())
	require.Empty(t, l.unknownAt("a", paxos.CapTxn), "the report of another member counts")
}

// c is replaced by a node with its name, whose capabilities a never gets.
func TestNewMemberInheritsNoCapabilities(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		l := newTxnLab(t)
		l.down("c")
		if restarted {
			l.restartWith("ab", paxos.CapMarks, paxos.CapTxn)
		}
		outdated := l.dirs["a"].capabilities
		delete(l.dirs, "c")
		l.unreported = "c"
		l.up("c")
		l.Run(10 * checkTime)
		require.True(t, l.Nodes["a"].Member.Config().Has(l.dirs["c"].self))
		require.Equal(t, "c", l.unknownAt("a", paxos.CapTxn), "restarted: %t", restarted)

		l.Nodes["a"].LoadCapabilities(outdated)
		require.Equal(t, "c", l.unknownAt("a", paxos.CapTxn), "restarted: %t", restarted)
	}
}

func TestMarksProveCapabilitiesAfterRestart(t *testing.T) {
	l := newDiskLab(t, "abc")
	require.Empty(t, l.unknownAfterRestart())
	names, _ := l.Nodes["a"].View().LastCapabilities("c")
	require.Contains(t, names, paxos.CapSwap)
	require.Subset(t, paxos.Supported(), names)
}

func TestDowngradedMemberIsUnknownAfterRestart(t *testing.T) {
	l := newDiskLab(t, "abc")
	l.down("c")
	l.released = "c"
	l.up("c")
	l.Run(checkTime)
	require.Equal(t, "c", l.unknownAfterRestart())

	a := l.Nodes["a"]
	a.SetLastCapabilities("c", nil)
	a.SetLastCapabilities("c", paxos.Supported())
	lacking, _ := a.View().Lacking(paxos.CapSwap)
	require.Equal(t, "c", lacking, "the first report counts")
	unknown, _ := a.View().UnknownMember(paxos.CapSwap)
	require.Empty(t, unknown)
}
