package transfer

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// allocatedPerKey returns the bytes that a pass allocates for each of its wanted entries, of which
// ten fill a reply.
func allocatedPerKey(keys int) uint64 {
	p := &Pass{Plan: Plan{Config: &paxos.Config{}}, totals: new(Totals), sources: make([]Source, 1), pacing: newPacing(paxos.DefaultTiming)}
	for range keys {
		p.wanted = append(p.wanted, wanted{key: "k", weight: p.pacing.room / 10})
	}
	var before, after runtime.MemStats
	var out paxos.Output
	runtime.ReadMemStats(&before)
	for len(p.wanted) > 0 {
		p.requestEntries(0, &out)
		p.wanted = p.wanted[len(p.request.body.(paxos.Fetch).Keys):]
		out.Reset()
	}
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) / uint64(keys)
}

func TestWorkOfFetchesIsLinearInTheWantedEntries(t *testing.T) {
	require.Less(t, allocatedPerKey(4000), 2*allocatedPerKey(250), "each fetch copies the remaining entries")
}
