package layout_test

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// maxRootEntries keeps the listing of the repository short enough to show its packages.
const maxRootEntries = 75

func TestRootHasFewEntries(t *testing.T) {
	gitignore, err := os.ReadFile(".gitignore")
	require.NoError(t, err)
	ignored := append(strings.Fields(string(gitignore)), ".git")
	var entries []string
	for _, file := range sourceFiles(t) {
		entry, _, _ := strings.Cut(file, "/")
		isIgnored := slices.ContainsFunc(ignored, func(pattern string) bool {
			matches, _ := path.Match(strings.Trim(pattern, "/"), entry)
			return matches
		})
		if !isIgnored && !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	require.LessOrEqual(t, len(entries), maxRootEntries,
		"put tests of the API into tests/api, and code into the file of its subject: %v", entries)
}
