package mutants

import (
	"crypto/sha256"
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime/debug"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
)

// programDir has the test programs that the mutants share.
var programDir string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "paxoskv-mutants-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	programDir = dir
	// The type checks of the edits would spend much of their time in the garbage collector.
	debug.SetGCPercent(400)
	m.Run()
}

// withoutAssertions disables the runtime assertions of the core. They would stop many mutants
// early, and hide whether the check itself detects them.
var withoutAssertions = edit{File: "internal/paxos/violation.go", Old: "	panic(Violation{", New: "	_ = (Violation{"}

// A combination is the core with all mutants that can share a program.
type combination struct {
	edits    []edit
	included map[string]bool // by mutantID
}

var combine = sync.OnceValues(func() (c combination, err error) {
	mutants := map[string][]edit{}
	for _, f := range all() {
		mutants[mutantID(f.edits)], err = located(f.edits)
		if err != nil {
			return c, fmt.Errorf("mutant %q: %w", f.name, err)
		}
	}
	c.edits, c.included, err = overlay.Combine(root, mutants)
	c.edits = append(c.edits, withoutAssertions)
	return c, err
})

// mutantID identifies a mutant by its edits, because several checks may look for the same mutant.
func mutantID(edits []edit) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q", edits)))
}

// sharedPrograms maps a package to the function that builds its tests once, with the combination.
var sharedPrograms sync.Map

// command returns a command that runs the tests of a package on the core with edits. Only a mutant
// that the combination lacks is compiled on its own.
func command(t *testing.T, pkg string, edits []edit) *exec.Cmd {
	c, err := combine()
	require.NoError(t, err)
	build := func() (string, error) {
		edits, err := located(edits)
		if err != nil {
			return "", err
		}
		t.Log("this mutant is compiled on its own")
		return overlay.BuildTest(t.TempDir(), root, pkg, append(edits, withoutAssertions))
	}
	if len(edits) == 0 || c.included[mutantID(edits)] {
		shared, _ := sharedPrograms.LoadOrStore(pkg, sync.OnceValues(func() (string, error) {
			dir, err := os.MkdirTemp(programDir, "")
			if err != nil {
				return "", err
			}
			return overlay.BuildTest(dir, root, pkg, c.edits)
		}))
		build = shared.(func() (string, error))
	}
	program, err := build()
	require.NoError(t, err)
	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), overlay.SelectEnv+"="+mutantID(edits))
	return cmd
}
