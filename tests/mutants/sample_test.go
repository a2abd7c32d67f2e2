package mutants

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// sampleParts is the number of consecutive samples that cover all mutants.
const sampleParts = 10

// A sample is the mutants that one run of CI checks: those with a quick check, those in changed
// files, and a part of the rest.
type sample struct {
	number  parts.Sample
	changed []string
}

// selected returns the mutants to run. These are all, unless there is a parts.Sample.
func selected(t *testing.T, faults []fault) []fault {
	number := parts.CurrentSample(t)
	if number == 0 {
		return faults
	}
	changed, err := exec.Command(repo.Path(".ci/selection"), "changed", "*.go").Output()
	require.NoError(t, err, "listing the changed files")
	chosen := sample{number, strings.Fields(string(changed))}.of(t, faults)
	t.Logf("sample %d has %d of %d mutants; make mutants runs all", number, len(chosen), len(faults))
	return chosen
}

func (s sample) of(t *testing.T, faults []fault) (chosen []fault) {
	for _, f := range faults {
		edits, err := located(f.edits)
		require.NoError(t, err)
		changed := slices.ContainsFunc(edits, func(e edit) bool { return slices.Contains(s.changed, e.File) })
		due := s.number.Has(f.name, sampleParts)
		if !f.check.isSearch() || changed || due {
			chosen = append(chosen, f)
		}
	}
	return chosen
}

// isSearch reports whether a check runs the simulator or the model checker, or needs a build of its
// own, which takes seconds.
func (c check) isSearch() bool { return c.pkg == "sim" || c.pkg == "explore" || c.pkg == bucketPackage }

func TestConsecutiveSamplesCoverAllMutants(t *testing.T) {
	covered := make(map[string]bool)
	for number := range parts.Sample(sampleParts) {
		chosen := sample{number: 7 + number}.of(t, garbage)
		require.Less(t, len(chosen), len(garbage))
		for _, f := range chosen {
			covered[f.name] = true
		}
	}
	require.Len(t, covered, len(garbage))
}

func TestSampleHasMutantsOfChangedFiles(t *testing.T) {
	search := []fault{lateCollect}
	require.True(t, lateCollect.check.isSearch())
	for number := range parts.Sample(sampleParts) {
		require.Len(t, sample{1 + number, []string{"internal/paxos/acceptor/acceptor.go"}}.of(t, search), 1)
	}
}
