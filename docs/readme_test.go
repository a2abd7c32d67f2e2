package docs_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// The first example of the README is an excerpt of a program that package entity runs.
func TestReadmeExamplesStartWithEntity(t *testing.T) {
	program, err := os.ReadFile(filepath.Join(root, "entity", "example_test.go"))
	require.NoError(t, err)
	for _, m := range fence.FindAllStringSubmatch(pages(t)["README.md"], -1) {
		if m[1] == "go" || m[1] == "elixir" {
			require.Contains(t, m[2], "entity.Type[")
			require.Contains(t, string(program), m[2])
			return
		}
	}
	t.Fatal("the README has no example")
}
