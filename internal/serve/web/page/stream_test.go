package page

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

func TestChangeSourceIsVotingMember(t *testing.T) {
	a, d := reportOf("a@h", "b@h"), reportOf("d@h", "b@h")
	d.Voting = false
	require.Equal(t, "a@h", changeSource(*a))
	require.Equal(t, "b@h", changeSource(*d))
	require.Equal(t, "x@h", changeSource(status.Report{Node: "x@h"}))
}

// This also holds after a switch to a source with a lower change count.
func TestStreamReturnsEachChangeOnce(t *testing.T) {
	h := buckettest.Start(t, driver.Options{})
	s := stream{source: "a@h", inFlight: true, fetched: report.ChangeBatch{Total: 9, Changes: []report.Change{{Rev: "8"}, {Rev: "9"}}}}
	for after, want := range map[uint64][]report.Change{0: s.fetched.Changes, 7: s.fetched.Changes, 8: {{Rev: "9"}}, 9: {}, 20: {}} {
		batch := s.since(after, h.Store)
		require.Equal(t, want, batch.Changes)
		require.EqualValues(t, 9, batch.Total)
	}
}
