package overlay

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestCompileReportsOnlyEditsWithTypeErrors(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, fstest.MapFS{
		"go.mod": {Data: []byte("module sample")},
		"a/a.go": {Data: []byte(`package a; import "sample/b"; var _ int = b.Number`)},
		"b/b.go": {Data: []byte(`package b; const Number, Text = 1, ""`)},
	}))
	require.NoError(t, Compile(t.TempDir(), dir, []Edit{{"a/a.go", "b.Number", "b.Number + added"}, {"a/new.go", "", "package a; const added = 1"}}))
	require.ErrorContains(t, Compile(t.TempDir(), dir, []Edit{{"a/a.go", "b.Number", "b.Text"}}), "b.Text")
}
