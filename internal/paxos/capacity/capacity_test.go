package capacity_test

import (
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
	"github.com/paxoskv/paxoskv/term"
)

const mb = 1 << 20

// full is the headroom of a full cluster.
var full = capacity.Headroom{HasAllowance: true}

func keyOf(t *testing.T, key any) paxos.Key {
	canonical, err := term.Key(key)
	require.NoError(t, err)
	return "\x01B" + paxos.Key(canonical)
}

func entryOf(t *testing.T, value any, tie paxos.Tie) *paxos.Entry {
	encoded, err := term.Encode(value)
	require.NoError(t, err)
	return &paxos.Entry{Value: paxos.Value(encoded), Ties: []paxos.Tie{tie}}
}

func TestFullClusterAdmitsOnlyNewKeysThatCoordinate(t *testing.T) {
	kind, process := etf.Atom("cart"), paxos.Tie{Kind: paxos.TiePID}
	for name, c := range map[string]struct {
		key, value any
		tie        paxos.Tie
		want       capacity.Verdict
	}{
		"lock":             {"k", 1, process, capacity.Admit},
		"key of a session": {"k", 1, paxos.Tie{Kind: paxos.TieKey, Subject: "\x01Bs"}, capacity.Admit},
		"hint":             {entitykey.Remembered("id").Key(kind), 0, paxos.Mutable, capacity.Admit},
		"large tied value": {"k", make([]byte, 4000), process, capacity.Refuse},
		"key with a TTL":   {"k", 1, paxos.Tie{Kind: paxos.TieTime, Deadline: 5}, capacity.Refuse},
		"emptiable key":    {"k", 1, paxos.Tie{Kind: paxos.TieKey, Subject: "\x00g"}, capacity.Refuse},
		"new entity":       {entitykey.RecordKey(kind, "id"), 1, paxos.Mutable, capacity.Refuse},
	} {
		change := capacity.Change{Key: keyOf(t, c.key), After: entryOf(t, c.value, c.tie)}
		require.Equal(t, c.want, full.Check(change, 0), name)
		require.Equal(t, capacity.Refuse, capacity.Headroom{}.Check(change, 0), name)
	}
}

func TestFullClusterAdmitsClaimsButNoGrowingSaves(t *testing.T) {
	owner := func(node etf.Atom) etf.Term { return entitykey.Owner{Pid: etf.Pid{Node: node}, Token: 1 << 50}.Term() }
	record := func(owner etf.Term, stateBytes int) *paxos.Entry {
		return entryOf(t, etf.Tuple{owner, strings.Repeat("s", stateBytes)}, paxos.Mutable)
	}
	check := func(before, after *paxos.Entry) capacity.Verdict {
		return full.Check(capacity.Change{Key: keyOf(t, entitykey.RecordKey(etf.Atom("cart"), "id")), Before: before, After: after}, 0)
	}
	idle, claimed := record(entitykey.Idle, 5000), record(owner("a@h"), 5000)
	require.Equal(t, capacity.Admit, check(idle, claimed))
	require.Equal(t, capacity.Admit, check(claimed, record(owner("a@host"), 5000)))
	require.Equal(t, capacity.Refuse, check(claimed, record(owner("a@h"), 5001)))
	require.Equal(t, capacity.Refuse, check(claimed, record(entitykey.Idle, 9000)))
	require.Equal(t, capacity.NeedValue, check(&paxos.Entry{StubBytes: uint32(len(idle.Value))}, claimed))
}

func TestDiskUseIsExtrapolatedUntilItIsMeasured(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Disk: 32 * mb})
	m.SetUsage(&capacity.Usage{Stored: 10 * mb})
	require.True(t, m.Space().Full)
	m.SetLimits(capacity.Limits{Disk: 32 * mb, DiskUsed: 15 * mb, Durable: 10 * mb})
	require.False(t, capacity.IsNearlyFull(m.Space()))
}

func TestCopiesTakeTheirOwnSizeOfTheDisk(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Disk: 32 * mb, DiskUsed: 25 * mb, Durable: 25 * mb})
	m.SetUsage(&capacity.Usage{Stored: 27 * mb})
	require.Equal(t, []bool{true, false}, []bool{m.CanCopy(3 * mb), m.CanCopy(3*mb + 1)}, "up to half of the margin")
	require.Equal(t, []bool{true, false}, []bool{m.CanSurvive(5 * mb), m.CanSurvive(5*mb + 1)}, "up to its end")
}

func TestFullNodeNeedsSomeRoomToResume(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Quota: mb})
	isFull := func(stored int64) bool {
		m.SetUsage(&capacity.Usage{Stored: stored})
		return m.Space().Full
	}
	require.Equal(t, []bool{false, true, true, false}, []bool{isFull(mb - 500), isFull(mb), isFull(mb - 500), isFull(mb - 10_000)})
}

func TestOnlyInMemorySpareNeedsMemoryForValues(t *testing.T) {
	var member, spare capacity.Meter
	member.SetLimits(capacity.Limits{Memory: 100 * mb, Persistent: true})
	member.SetUsage(&capacity.Usage{Stored: 1000 * mb, Keys: 1000, Heap: mb})
	for _, persistent := range []bool{false, true} {
		spare.SetLimits(capacity.Limits{Memory: 100 * mb, Persistent: persistent})
		_, lacks := capacity.Lacks(spare.Space(), member.Space())
		require.Equal(t, !persistent, lacks)
	}
}
