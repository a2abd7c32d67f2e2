package damage

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A Command runs cmd/node with some arguments on a cluster.
type Command func(args ...string) (out, errs string, status int)

// scrubRow is the result of "paxoskv scrub" for one node.
type scrubRow struct {
	Node, Result    string
	Verified, Found int
}

// RequireHealing runs a scrub that must repair all damage, and then one that must find none. It
// returns the number of damaged places that the first has found. By default it scrubs all nodes.
func RequireHealing(t testing.TB, run Command, nodes ...string) (found int) {
	t.Helper()
	for _, row := range scrub(t, run, nodes) {
		found += row.Found
	}
	for _, row := range scrub(t, run, nodes) {
		require.Equal(t, "clean", row.Result, "the second scrub finds damage: %+v", row)
		require.Positive(t, row.Verified, row.Node)
	}
	return found
}

func scrub(t testing.TB, run Command, nodes []string) (rows []scrubRow) {
	t.Helper()
	out, errs, status := run(append([]string{"scrub", "--output", "json"}, nodes...)...)
	require.Zero(t, status, "the scrub leaves damage: %s%s", out, errs)
	for line := range strings.Lines(out) {
		var row scrubRow
		require.NoError(t, json.Unmarshal([]byte(line), &row))
		rows = append(rows, row)
	}
	require.NotEmpty(t, rows)
	return rows
}
