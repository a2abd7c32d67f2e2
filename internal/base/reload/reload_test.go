package reload

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// newFile returns a File that has been read once.
func newFile(t *testing.T, text string) *File {
	f := &File{Path: filepath.Join(t.TempDir(), "file"), MaxBytes: 100}
	write(t, f, text)
	_, err := f.Read()
	require.NoError(t, err)
	return f
}

func write(t *testing.T, f *File, text string) {
	require.NoError(t, os.WriteFile(f.Path, []byte(text), 0o600))
}

func isSettled(f *File) bool {
	_, settled, _ := f.Poll()
	return settled
}

func TestStepsOfSaveAreNotApplied(t *testing.T) {
	f := newFile(t, "a\nb\n")
	require.NoError(t, os.Remove(f.Path))
	require.False(t, isSettled(f))
	write(t, f, "a\n")
	require.False(t, isSettled(f))
	write(t, f, "a\nc\n")
	require.False(t, isSettled(f))
	require.True(t, isSettled(f))
}

func TestFileThatKeepsChangingIsApplied(t *testing.T) {
	f := newFile(t, "")
	for i := range maxUnsettledPolls + 1 {
		write(t, f, strings.Repeat("a\n", i+1))
		require.Equal(t, i == maxUnsettledPolls, isSettled(f))
	}
}
