package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNodeNeedsChoiceOfStorage(t *testing.T) {
	t.Parallel()
	const choices = "--data-dir DIR.*--in-memory.*--no-seat"
	for line, want := range map[string]string{
		"db@127.0.0.1":                            choices,
		"1 --host a.example --plaintext":          choices,
		"_ --listen 0.0.0.0 --plaintext":          choices,
		"db@127.0.0.1 --data-dir d --in-memory":   "use only one of them",
		"local --data-dir d --in-memory":          "use only one of them",
		"db@127.0.0.1 --no-seat --listen 0.0.0.0": "--tls-cert.*--plaintext",
		"1 --http :0":                             "--plaintext",
	} {
		_, errs, status := runProgram(t, program(t, strings.Fields(line)...), "")
		require.Regexp(t, want, errs, line)
		require.Equal(t, statusUsage, status, line)
	}
}
