package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestMaxWriteOfOlderMemberLimitsLongAndConcurrentWrites(t *testing.T) {
	var m Meter
	m.SetLimits(Limits{Disk: 100 << 20})
	announced := *m.Space()
	announced.MaxWrite = 1 << 20
	check := func(bytes, inFlight int64) Verdict {
		h := HeadroomOf(&announced)
		return h.Check(Demand{Bytes: bytes}, &InFlight{paxos.ClassData: inFlight})
	}
	require.Equal(t, Admit, check(500_000, 0))
	require.Equal(t, Delay, check(500_000, 500_000))
	require.Equal(t, Refuse, check(2<<20, 0))
	require.Zero(t, m.Space().MaxWrite)
}
