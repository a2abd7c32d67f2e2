package layout_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// Erlang has no formatter in its distribution, so this test keeps the lines of the client short.
func TestErlangClientFitsItsColumns(t *testing.T) {
	const maxColumns = 100
	files, err := filepath.Glob("clients/erlang/paxos_kv/src/*.erl")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for i, line := range strings.Split(string(source), "\n") {
			columns := utf8.RuneCountInString(strings.TrimSuffix(line, "\r"))
			if columns > maxColumns {
				t.Errorf("%s:%d has %d columns; wrap it at %d", file, i+1, columns, maxColumns)
			}
		}
	}
}
