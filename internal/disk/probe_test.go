package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestProbeKeepsJournal(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, 1)
	require.NoError(t, s.Append([]paxos.Write{record("key", 1, 10)}))
	journal := func() []byte {
		b, err := os.ReadFile(filepath.Join(dir, JournalNames[0]))
		require.NoError(t, err)
		return b
	}
	before := journal()
	require.NoError(t, s.(Prober).Probe())
	require.Equal(t, before, journal())
}

func TestProbeWaitsForCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir(), 1).(*disk)
		failure := errors.New("the checkpoint failed")
		s.checkpoint = startCheckpoint(func() error {
			synctest.Wait() // until Probe blocks
			return failure
		})
		require.ErrorIs(t, s.Probe(), failure)
		require.ErrorIs(t, s.Append(nil), ErrFailed)
	})
}
