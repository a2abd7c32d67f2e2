package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStopFailsIfDataDirectoryWasRemoved(t *testing.T) {
	for _, command := range []string{"1 --size 1", "local --nodes 1"} {
		dir := filepath.Join(t.TempDir(), "data")
		cmd := program(t, append(strings.Fields(command), "--data-dir", dir)...)
		var errs strings.Builder
		cmd.Stderr = &errs
		in, err := cmd.StdinPipe()
		require.NoError(t, err)
		out := lines(t, cmd, cmd.StdoutPipe)
		_, err = io.WriteString(in, "put a b\n")
		require.NoError(t, err)
		require.True(t, out.Scan())

		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, in.Close())
		require.Error(t, wait(t, cmd), command)
		require.Equal(t, statusFailed, cmd.ProcessState.ExitCode())
		require.Regexp(t, "may not find its data.* was removed or moved", errs.String())
	}
}
