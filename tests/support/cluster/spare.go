package cluster

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
)

// JoinAsSpare starts a node in this process that joins a cluster of three.
func JoinAsSpare(t *testing.T, c *Cluster) *paxoskv.Store { return JoinAs(t, c, c.Name(4)) }

// JoinAs is JoinAsSpare with another node name.
func JoinAs(t *testing.T, c *Cluster, name string) *paxoskv.Store {
	_, address, _ := strings.Cut(c.At(4), "@")
	kv, err := paxoskv.Start(t.Context(), name, paxoskv.Join(c.At(1), c.At(2), c.At(3)), paxoskv.InMemory(), paxoskv.Cookie(c.Cookie()),
		paxoskv.NoEPMD(), paxoskv.Listen(address), paxoskv.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	t.Cleanup(func() { kv.Close() })
	return kv
}
