package mutants

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// root is the folder of the module, and core has those of the core in it.
const root = "../.."

var core = []string{"internal/paxos", "internal/paxos/machine", "internal/paxos/acceptor", "internal/paxos/proposer", "internal/paxos/membership",
	"internal/paxos/watch", "internal/paxos/confirm", "internal/paxos/lockqueue", "internal/paxos/observer", "internal/paxos/transfer",
	"internal/paxos/capacity", "internal/paxos/ties"}

// where is the folder of the core that has a file which holds some text.
func where(files, text string) (folder string, err error) {
	for _, dir := range core {
		names, _ := filepath.Glob(filepath.Join(root, dir, files))
		for _, name := range names {
			b, err := os.ReadFile(name)
			if err != nil {
				return "", err
			}
			if strings.Contains(string(b), text) {
				return dir, nil
			}
		}
	}
	return "", fmt.Errorf("no %s of the core has: %s", files, text)
}

// located has the paths of the files that are to be edited. The table has their names only.
func located(edits []edit) ([]edit, error) {
	edits = slices.Clone(edits)
	for i, e := range edits {
		if strings.Contains(e.File, "/") {
			continue
		}
		dir, err := where(e.File, e.Old)
		if err != nil {
			return nil, err
		}
		edits[i].File = dir + "/" + e.File
	}
	return edits, nil
}

// TestChecksDetectMutants requires that every mutant is detected by its check. The unchanged core
// passes these checks in their own packages.
func TestChecksDetectMutants(t *testing.T) {
	requireDetected(t, slices.DeleteFunc(faults(), fault.isTimed))
}

// The tests named TestTimed... have the checks that run in real time. CI runs all others on idle
// CPU time.
func TestTimedChecksDetectMutants(t *testing.T) {
	requireDetected(t, slices.DeleteFunc(faults(), func(f fault) bool { return !f.isTimed() }))
}

func requireDetected(t *testing.T, faults []fault) {
	parts.Long(t)
	for _, f := range selected(t, faults) {
		t.Run(f.name, f.found)
	}
}

// untimed are the packages whose checks count steps or run in virtual time, so that a lack of CPU
// time only delays them.
var untimed = []string{"", "sim", "explore", "script", txnPackage, "../internal/store/bucket/roster",
	"../internal/node/disk", "../internal/node/disk/packfs", "../internal/node/disk/seglog", "../internal/entities/hosting/fenced"}

// isTimed reports whether the check of a mutant may depend on real time.
func (f fault) isTimed() bool { return !slices.Contains(untimed, f.check.pkg) }

// A check must fail because of its mutant, and not because its program contains the others.
func TestChecksPassWithoutSelectedMutant(t *testing.T) {
	checks := quickChecks(false)
	checks[search("swap-retry")], checks[seeds("renewals")] = true, true
	requirePassing(t, checks)
}

func TestTimedChecksPassWithoutSelectedMutant(t *testing.T) { requirePassing(t, quickChecks(true)) }

// quickChecks returns the timed or the untimed checks that pass quickly without a mutant.
func quickChecks(areTimed bool) map[check]bool {
	checks := map[check]bool{}
	for _, f := range all() {
		isQuick := f.check == hintSchedules || slices.Contains([]string{"", "script", entityPackage, txnPackage}, f.check.pkg)
		if isQuick && f.isTimed() == areTimed {
			checks[f.check] = true
		}
	}
	return checks
}

func requirePassing(t *testing.T, checks map[check]bool) {
	parts.Long(t)
	for c := range checks {
		t.Run(c.pkg+" "+c.test, func(t *testing.T) {
			t.Parallel()
			passed, out := c.run(t, nil)
			require.True(t, passed, out)
		})
	}
}

func faults() []fault {
	return slices.Concat(rounds, attempts, swaps, tokens, epochs, relays, stalled, garbage, leaves, growths, provisional, prefixes, freshReads, remembering, stubs, names, conditionals, entities, exactlyOnce, transactions,
		surveyVotes, backups, rosters, passes, onlineResizes, spareCopies, fullNodes, logOrders, packedOrders, logRecords, logChecks, logRepairs, logSpace, conversions,
		vacatedStates, lostEntries, durableClusters, secondClusters)
}

// all returns every mutant.
func all() []fault {
	return slices.Concat(faults(), simulated, abandoned, forgotten, restarted, met, rollbacks, raises, tenures, queues, watches,
		savedCapabilities, intents, surveys, damagedDisks, vacancies)
}

// found requires that the check of a fault finds it.
func (f fault) found(t *testing.T) {
	t.Parallel()
	passed, out := f.check.run(t, f.edits)
	require.False(t, passed, "the fault was not found:\n%s", out)
	require.Contains(t, out, f.finds)
}

// run runs the check on the core with edits, on one CPU.
func (c check) run(t *testing.T, edits []edit) (passed bool, out string) {
	parts.Conditional("mutants:" + filepath.Join("tests", cmp.Or(c.pkg, "../internal/paxos"))).SkipIfOmitted(t)
	pkg := "tests/" + c.pkg
	if c.pkg == "" {
		dir, err := where("*_test.go", "func "+strings.Trim(c.test, "^$")+"(")
		require.NoError(t, err)
		pkg = dir
	}
	cmd := command(t, pkg, edits)
	cmd.Args = append(cmd.Args, "-test.run="+c.test)
	if c.profile == "" {
		cmd.Args = append(cmd.Args, "-test.timeout=30m") // on idle CPU time, a check may wait long
	} else {
		cmd.Args = append(cmd.Args, "-sim.profile="+c.profile, fmt.Sprint("-sim.seeds=", cmp.Or(c.maxSeeds, 400_000)))
	}
	cmd.Dir = filepath.Join(root, pkg)
	cmd.Env = append(cmd.Env, "GOMAXPROCS=1", "GOGC=800", parts.SampleEnv+"=")
	b, err := cmd.CombinedOutput()
	if err != nil {
		require.ErrorAs(t, err, new(*exec.ExitError))
	}
	require.NotContains(t, string(b), "no tests to run")
	return err == nil, string(b)
}

// TestEditsFitTheSource finds in seconds an edit that does not fit any more, or does not compile;
// the long tests would find it much later.
func TestEditsFitTheSource(t *testing.T) {
	for _, f := range all() {
		t.Run(f.name, func(t *testing.T) {
			edits, err := located(f.edits)
			require.NoError(t, err)
			require.NoError(t, overlay.Compile(t.TempDir(), root, edits))
		})
	}
}
