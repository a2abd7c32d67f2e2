package manual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each step that .ci/run defines is in one of its two lists, and each list is the matrix of a
// workflow.
func TestWorkflowsRunEveryStep(t *testing.T) {
	matches := func(file, pattern string) (found []string) {
		text, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
			found = append(found, strings.Split(m[1], ", ")...)
		}
		require.NotEmpty(t, found, file)
		return found
	}
	var listed []string
	for workflow, flag := range map[string]string{"ci.yml": "--list", "nightly.yml": "--list-nightly"} {
		out, err := exec.Command(filepath.Join(root, ".ci/run"), flag).Output()
		require.NoError(t, err)
		steps := strings.Fields(string(out))
		require.ElementsMatch(t, steps, matches(".github/workflows/"+workflow, `(?m)^ +step: \[(.*)\]$`), workflow)
		listed = append(listed, steps...)
	}
	require.ElementsMatch(t, matches(".ci/run", `(?m)^step_(\S+)\(\)`), listed)
}
