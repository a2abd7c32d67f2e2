package machine

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestNodeWithLostStateRepairsOnlyAfterItsRejoin(t *testing.T) {
	l := newRepairLab(t)
	l.down("c")
	before := l.loseWrites("b", isOfOwner)
	l.up("b")
	b, slot := l.Nodes["b"], paxos.SlotOf("other")
	l.Input(b, func(out *paxos.Output) { b.RepairRecords(l.Now, slot, true, func(paxos.Key) bool { return true }, out) })
	l.Run(checkTime)
	require.Equal(t, before.writes, l.dirs["b"].writes)
	require.Equal(t, 1, b.View().Damage().Unwritten)

	l.up("c")
	l.Run(3 * checkTime)
	l.requireRejoined(before)
	require.Zero(t, b.View().Damage().Unwritten)
	require.True(t, slices.ContainsFunc(l.dirs["b"].writes, func(w paxos.Write) bool { return w.Kind == paxos.WriteSlot && w.Slot.Slot == slot }))
}
