package reload

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLackOfDescriptorsKeepsOnlyUnchangedFile(t *testing.T) {
	f := newFile(t, "a\nb\n")
	var limit syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}))
	defer func() { require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)) }()

	text, err := f.Read()
	require.NoError(t, err)
	require.Equal(t, "a\nb\n", text)

	require.NoError(t, os.Truncate(f.Path, 2))
	text, err = f.Read()
	require.ErrorIs(t, err, syscall.EMFILE)
	require.Empty(t, text)
}
