package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// unknownAfterRestart stops c, restarts the other members together, and returns the member that a knows nothing about.
func (l *diskLab) unknownAfterRestart() string {
	l.down("cab")
	l.up("ab")
	l.Run(checkTime)
	name, _ := l.Nodes["a"].View().UnknownMember(paxos.CapSwap)
	return name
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
