package manual_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// The table of errors lists exactly the errors that package paxoskv exports.
func TestErrorTableIsComplete(t *testing.T) {
	var documented, exported []string
	for _, row := range markdown.Read(t, root+"/docs/reference/errors.md").Table("Errors") {
		documented = append(documented, markdown.Code(row["Go"])...)
	}
	files, err := filepath.Glob(filepath.Join(root, "*.go"))
	require.NoError(t, err)
	declaration := regexp.MustCompile(`(?m)^(?:var |\t)(Err[A-Z]\w*) += `)
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range declaration.FindAllSubmatch(source, -1) {
			exported = append(exported, string(m[1]))
		}
	}
	require.ElementsMatch(t, exported, documented)
}
