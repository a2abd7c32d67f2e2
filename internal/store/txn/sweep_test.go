package txn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The owner fails after it has resolved one of its two intents, and that key then loses its value.
func TestSweepRemovesRecordThatNamesLostKey(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, member := l.newNode(), l.newNode()
		resolvesB := func(r paxos.Request) bool { return r.Key == "b" && decides(r) }
		owner.startCommit(resolvesB, set("a", "new"), set("b", "new"))
		owner.kill()
		require.EqualValues(t, "new", l.entries["a"].Value)
		require.Len(t, l.intents(), 2, "the record and the intent of b")

		l.lost = "a"
		require.Less(t, member.sweepAll(), 10*time.Second)
		require.Equal(t, map[string]string{"b": "new"}, member.read("b"))
	})
}
