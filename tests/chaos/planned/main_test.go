//go:build linux

package planned

import (
	"flag"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var (
	runTime = flag.Duration("time", -1, "how long operations begin; each is performed at least once")
	seed    = flag.Uint64("seed", 1, "determines the order of the operations and of the nodes")
	size    = flag.Int("size", 3, "the number of members: 3 or 5")
	disk    = flag.Bool("disk", true, "give the nodes data directories; without them, not all can stop")
	only    = flag.String("operations", "", "the operations, such as 'restart deploy' (all of them)")
	keep    = flag.String("keep", "", "a directory in which the journal and the logs stay")
	limited = flag.String("limited", "", "the operations during which -bandwidth applies (all of them)")
	silence = flag.Duration("erlang.silence", 0, "the silence timeout of the Erlang nodes (the product's)")

	dataOptions preload.Options
)

func init() { dataOptions.DefineFlags() }

func TestPlannedOperationsFailNoCall(t *testing.T) {
	parts.Need(t, parts.Erlang)
	if *runTime < 0 {
		t.Skip("left out: takes minutes; run it with make planned")
	}
	require.Contains(t, []int{3, 5}, *size, "-size")
	t.Logf("seed %d, %d members, disk: %t", *seed, *size, *disk)
	random := rand.New(rand.NewPCG(*seed, 0))
	selected := selectOperations(t)
	w := newWorld(t, random)
	began := time.Now()
	for round := 0; round == 0 || time.Since(began) < *runTime; round++ {
		for _, i := range random.Perm(len(selected)) {
			if round == 0 || time.Since(began) < *runTime {
				w.perform(selected[i])
			}
		}
	}
	w.finish()
	t.Log(w.checker.summary())
	t.Log(w.alarms.Summary())
	t.Log(w.transfers.Summary())
}

func selectOperations(t *testing.T) (selected []operation) {
	names := strings.Fields(*only)
	for _, o := range operations {
		if (len(names) == 0 || slices.Contains(names, o.name)) && (*disk || !o.needsDisk) {
			selected = append(selected, o)
		}
	}
	require.NotEmpty(t, selected, "an operation is unknown, or needs -disk")
	if len(names) > 0 {
		require.Len(t, selected, len(names), "an operation is unknown, or needs -disk")
	}
	for name := range strings.FieldsSeq(*limited) {
		require.True(t, slices.ContainsFunc(selected, func(o operation) bool { return o.name == name }),
			"-limited has %s, which the run does not perform", name)
	}
	return selected
}

// runDirectory returns a new directory for the journal, the logs and all other files.
func runDirectory(t *testing.T) string {
	if *keep == "" {
		return t.TempDir()
	}
	require.NoError(t, os.MkdirAll(*keep, 0o755))
	dir, err := os.MkdirTemp(*keep, "run-")
	require.NoError(t, err)
	dir, err = filepath.Abs(dir)
	require.NoError(t, err)
	t.Logf("the journal and the logs are in %s", dir)
	return dir
}

// mustRun runs a tool that prepares the run.
func mustRun(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s: %s", cmd, out)
}
