package repo

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Exports compiles packages and their dependencies, and returns the lookup of their export data
// for go/importer.
func Exports(t *testing.T, patterns ...string) func(path string) (io.ReadCloser, error) {
	lookup, err := ExportsIn(root(), patterns...)
	require.NoError(t, err)
	return lookup
}

// ExportsIn is Exports for the module in dir.
func ExportsIn(dir string, patterns ...string) (func(path string) (io.ReadCloser, error), error) {
	cmd := exec.Command("go", append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, patterns...)...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("compiling %v: %w", patterns, err)
	}
	files := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}
	return func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }, nil
}
