// Package mutant verifies the suites that run real nodes: it builds the nodes with a fault, and
// requires that a run detects it.
package mutant

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

var (
	planted = flag.String("plant", "", "build the nodes with the mutant of this name")
	seeds   = flag.Int("planted.seeds", 0, "how many seeds each mutant may take; 0 leaves them out")
)

// Mutant is a fault of the nodes. It is an alias, so that go vet accepts tables without field
// names.
type Mutant = struct {
	Edits []overlay.Edit
	// Args are the flags of a run in which the fault is likely to show, and Finds is a pattern of
	// that run's failure.
	Args  []string
	Finds string
}

// Suite has the mutants of a test program, which must have the flag -seed.
type Suite struct {
	Mutants map[string]Mutant
	// Args are the flags of every run. Those of a mutant override them.
	Args []string
	// HasControl requires that the run which has detected a mutant passes without it.
	HasControl bool
}

// Planted returns the edits of the mutant that -plant names, or none without that flag.
func (s Suite) Planted(t testing.TB) []overlay.Edit {
	t.Helper()
	m, exists := s.Mutants[*planted]
	require.True(t, exists || *planted == "", "-plant: no mutant has the name %q", *planted)
	return m.Edits
}

// Detect requires that a run detects each mutant within the seeds that -planted.seeds allows.
func (s Suite) Detect(t *testing.T) {
	if *seeds == 0 {
		t.Skip("left out: takes minutes; ask for it with -planted.seeds")
	}
	for name, m := range s.Mutants {
		t.Run(name, func(t *testing.T) { s.detect(t, name, m) })
	}
}

func (s Suite) detect(t *testing.T, name string, m Mutant) {
	var out string
	for seed := range *seeds {
		var err error
		if out, err = s.run(m, seed, name); err == nil {
			continue
		}
		require.Regexp(t, m.Finds, out)
		t.Logf("found with seed %d", seed)
		if s.HasControl {
			out, err = s.run(m, seed, "")
			require.NoError(t, err, "without the mutant: %s", out)
		}
		return
	}
	require.Fail(t, "not found", "in %d seeds: %s", *seeds, out)
}

// run starts the test program again, with the flags of a mutant.
func (s Suite) run(m Mutant, seed int, plant string) (output string, err error) {
	args := slices.Concat(s.Args, []string{fmt.Sprint("-seed=", seed), "-plant=" + plant}, m.Args)
	out, err := exec.Command(os.Args[0], args...).CombinedOutput()
	return string(out), err
}

// Compile requires that each mutant still applies and compiles. Otherwise the nightly run, which
// alone runs the mutants, would be the first to notice.
func (s Suite) Compile(t *testing.T) {
	parts.Long(t)
	for name, m := range s.Mutants {
		assert.NoError(t, overlay.Compile(t.TempDir(), repo.Path("."), m.Edits), name)
	}
}
