package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/repo"
)

const breaks = `Incompatible changes:
- Config: removed
- ..Config.Latest.Rev: uint64 (removed or changed)
- (*Store).Keys: changed from func() to func(int)
- (*Map[K, V]).Get: removed
- ..Entry.Rev.Token: func[] [uint64] (removed or changed)
- ./dist.(*Wire).Batch: removed
- ./dist/epmd.NewKeeper: removed
- package github.com/paxoskv/paxoskv/actors/learner: removed
`

var brokenNames = []string{"paxoskv.Config", "Store.Keys", "Map.Get", "Rev.Token", "Wire.Batch", "epmd.NewKeeper", "actors/learner"}

// missingNames returns the names that .ci/api-changelog requires in addition to those in changelog.
func missingNames(t *testing.T, changes, changelog string) (names []string) {
	file := filepath.Join(t.TempDir(), "CHANGELOG.md")
	require.NoError(t, os.WriteFile(file, []byte(changelog), 0o644))
	cmd := exec.Command(repo.Path(".ci/api-changelog"), file)
	cmd.Stdin = strings.NewReader(changes)
	out, err := cmd.CombinedOutput()
	for _, match := range regexp.MustCompile(`(?m)^  (\S+) \(`).FindAllStringSubmatch(string(out), -1) {
		names = append(names, match[1])
	}
	require.Equal(t, len(names) == 0, err == nil, "%v: %s", err, out)
	return names
}

func TestBreakNeedsItsNameInUnreleasedSection(t *testing.T) {
	t.Parallel()
	all := "`" + strings.Join(brokenNames, "`, `") + "`\n"
	require.Empty(t, missingNames(t, breaks, "## Unreleased\n### Removed\n"+all+"## 0.7\n"))
	require.ElementsMatch(t, brokenNames, missingNames(t, breaks, all+"## Unreleased\n## 0.7\n"+all))
	require.Equal(t, []string{"Store.Keys"},
		missingNames(t, breaks, "## Unreleased\n"+strings.Replace(all, "Store.Keys", "Store.KeysOf", 1)))
}

func TestChangeOutsideAPINeedsNoEntry(t *testing.T) {
	t.Parallel()
	const changes = `- ./tests/support/beam.All: removed
- package github.com/paxoskv/paxoskv/internal/old: removed
- Rev: changed from github.com/paxoskv/paxoskv/internal/old.Rev to github.com/paxoskv/paxoskv/internal/paxos.Rev
`
	require.Empty(t, missingNames(t, changes, ""))
}
