package ports

import (
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReservationsAreExclusive(t *testing.T) {
	given := map[int]bool{}
	for range 20 {
		ports := Free(t, Max)
		require.Len(t, ports, Max)
		for _, port := range ports {
			require.False(t, given[port])
			given[port] = true
			require.Less(t, port, 32768)
		}
	}
	path := filepath.Join(t.TempDir(), "lock")
	file, err := lock(path)
	require.NoError(t, err)
	_, err = lock(path)
	require.ErrorIs(t, err, syscall.EWOULDBLOCK)
	require.NoError(t, file.Close())
	file, err = lock(path)
	require.NoError(t, err)
	require.NoError(t, file.Close())
}

func TestPortWithListenerIsNotReserved(t *testing.T) {
	port := int(One(t))
	l, err := net.Listen("tcp", fmt.Sprint(hostAddress, ":", port))
	require.NoError(t, err)
	defer l.Close()
	require.Nil(t, listenable((port-firstPort)/groupPorts, 1))
}

func TestReservedPortIsFreeWhileOtherTestsStartProcesses(t *testing.T) {
	var starter sync.WaitGroup
	t.Cleanup(starter.Wait)
	starter.Go(func() {
		for t.Context().Err() == nil {
			assert.NoError(t, exec.Command("true").Run())
		}
	})
	for range 500 {
		port, release, err := Reserve()
		require.NoError(t, err)
		l, err := net.Listen("tcp", fmt.Sprint(hostAddress, ":", port))
		require.NoError(t, err)
		require.NoError(t, l.Close())
		require.NoError(t, release())
	}
}
