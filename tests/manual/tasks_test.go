package manual_test

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// textTasks returns the table of basic operations in the recipes.
func textTasks(t *testing.T) []markdown.Row {
	t.Helper()
	return markdown.Read(t, root+"/docs/recipes.md").Table("Basic operations")
}

// termTasks returns their table of operations on terms.
func termTasks(t *testing.T) []markdown.Row {
	t.Helper()
	return markdown.Read(t, root+"/docs/recipes.md").Table("Write-once keys and terms")
}
