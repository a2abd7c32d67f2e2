package manual_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// textTasks returns the basic operations of the guide to keys, with the columns of both tables.
func textTasks(t *testing.T) []markdown.Row {
	t.Helper()
	page := markdown.Read(t, root+"/docs/guides/keys.md")
	tasks, others := page.Table("Basic operations"), page.Table("HTTP and the command line")
	require.Len(t, others, len(tasks))
	for i, task := range tasks {
		require.Equal(t, task["Task"], others[i]["Task"])
		maps.Copy(task, others[i])
	}
	return tasks
}

// termTasks returns the table of operations on terms.
func termTasks(t *testing.T) []markdown.Row {
	t.Helper()
	return markdown.Read(t, root+"/docs/reference/erlang-terms.md").Table("Write-once keys and terms")
}
