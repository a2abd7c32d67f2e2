package explore

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// TestStartups searches the starts and stops of every run.
func TestStartups(t *testing.T) {
	parts.Long(t)
	for _, r := range StartupRuns() {
		t.Run(r.Name, func(t *testing.T) {
			t.Parallel()
			requireSafe(t, r.What, searchStartups(r), r.MinStates)
		})
	}
}
