//go:build linux

package chaos

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/hooks/unsynced"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// afterPowerCut has the states in which a power cut may leave the files of testdata/writer. A state
// has a letter for each sector, a 0 for a blank one, and "-" for an absent file.
var afterPowerCut = map[string][]string{
	"written":          {"bbaa", "bbda", "bcaa", "bcda"},
	"extended":         {"a", "a0", "ab"},
	"truncated":        {"a", "abc"},
	"punched":          {"0b", "ab"},
	"renamed replaced": {"- a", "- c", "a b", "c b"},
	"removed":          {"-", "a", "b"},
	"created":          {"-", "a"},
	"gone":             {"-"},
}

// A power cut can lose each change that a program has not synced, and no other.
func TestPowerCutLosesOnlyUnsyncedChanges(t *testing.T) {
	parts.Need(t, parts.Network) // as the runs that cut the power: it takes a build of all of Go
	dir := t.TempDir()
	build(t, dir, nil, "./testdata/writer")
	seen := make(map[string]map[string]bool)
	for names := range afterPowerCut {
		seen[names] = make(map[string]bool)
	}
	for seed := range uint64(60) {
		disk, journals := t.TempDir(), t.TempDir()
		writer := exec.Command(filepath.Join(dir, "writer"), disk)
		writer.Env = []string{unsynced.Options{DataDir: disk, Journals: journals}.Variable()}
		out, err := writer.CombinedOutput()
		require.NoError(t, err, "%s", out)
		_, err = unsynced.PowerCut(disk, journals, rand.New(rand.NewPCG(seed, 0)))
		require.NoError(t, err)
		for names := range seen {
			var states []string
			for name := range strings.FieldsSeq(names) {
				states = append(states, stateOf(t, filepath.Join(disk, name)))
			}
			seen[names][strings.Join(states, " ")] = true
		}
	}
	for names, states := range afterPowerCut {
		assert.Equal(t, states, slices.Sorted(maps.Keys(seen[names])), names)
	}
}

func stateOf(t *testing.T, path string) (state string) {
	content, err := os.ReadFile(path)
	if os.IsNotExist(err) {
		return "-"
	}
	require.NoError(t, err)
	for sector := range slices.Chunk(content, unsynced.SectorSize) {
		require.Equal(t, bytes.Repeat(sector[:1], unsynced.SectorSize), sector, path)
		state += string(max(sector[0], '0'))
	}
	return state
}
