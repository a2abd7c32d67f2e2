package disk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestSavedCapabilitiesAreIntactOrIgnored(t *testing.T) {
	dir := memoryDir(t)
	s := open(t, dir, 5)
	require.Nil(t, s.Capabilities())
	saved := []paxos.MemberCapabilities{
		{Member: paxos.NodeID{Name: "b@1", Incarnation: 7}, Names: []paxos.Capability{paxos.CapSwap, "of a later version"}},
		{Member: paxos.NodeID{Name: "c@1", Incarnation: 8}, Names: []paxos.Capability{paxos.CapTxn}},
	}
	require.NoError(t, s.SaveCapabilities(saved))
	require.Equal(t, saved, s.Capabilities())
	path := filepath.Join(dir, CapabilitiesName)
	intact, err := os.ReadFile(path)
	require.NoError(t, err)
	for i := range intact {
		flipped := append([]byte(nil), intact...)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{intact[:i], flipped} {
			require.NoError(t, os.WriteFile(path, damaged, 0o600))
			require.Nil(t, s.Capabilities(), "byte %d", i)
		}
	}

	saved = saved[:1] // shorter than the file
	require.NoError(t, s.SaveCapabilities(saved))
	require.NoError(t, s.Close())
	require.ErrorIs(t, s.SaveCapabilities(saved), ErrClosed)
	s = open(t, dir, 6)
	require.Equal(t, saved, s.Capabilities())
}
