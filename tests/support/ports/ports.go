// Package ports reserves loopback ports for tests, exclusively across all test processes.
package ports

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// hostAddress is the address on which ports are probed.
const hostAddress = "127.0.0.1"

// Max is the maximum number of ports per reservation.
const Max = groupPorts

// Each reservation takes one group of ports. The groups lie above the ports of "paxoskv local" and
// below the ephemeral range: otherwise a node that dials a dead peer could get that peer's port as
// its source port.
const (
	firstPort  = 30000
	groupPorts = 8
	groups     = 340
)

var errNoPorts = errors.New("all groups of ports are in use")

// nextGroup is where the next search starts. It rotates, because a recently released port may still
// have closing connections.
var nextGroup struct {
	sync.Mutex
	number int
}

// One reserves one port; see Free.
func One(t testing.TB) uint16 {
	t.Helper()
	return uint16(Free(t, 1)[0])
}

// Free reserves count unused loopback ports, at most Max, until the test finishes. A lock file per
// group excludes other processes, and the kernel releases the lock if this process dies.
func Free(t testing.TB, count int) []int {
	t.Helper()
	require.LessOrEqual(t, count, Max)
	free, file, err := reserveGroup(count)
	require.NoError(t, err)
	t.Cleanup(func() { _ = file.Close() })
	return free
}

// Reserve is One for a TestMain. The port is reserved until release is called.
func Reserve() (port uint16, release func() error, err error) {
	free, file, err := reserveGroup(1)
	if err != nil {
		return 0, nil, err
	}
	return uint16(free[0]), file.Close, nil
}

// RunWithPort runs the tests of a TestMain with a reserved port in an environment variable.
func RunWithPort(m *testing.M, variable string) {
	port, release, err := Reserve()
	if err != nil {
		panic(err)
	}
	defer release()
	os.Setenv(variable, fmt.Sprint(port))
	m.Run()
}

// reserveGroup returns the ports of a free group, and the locked file that reserves them.
func reserveGroup(count int) ([]int, *os.File, error) {
	nextGroup.Lock()
	defer nextGroup.Unlock()
	if nextGroup.number == 0 {
		nextGroup.number = os.Getpid() * 31
	}
	dir := filepath.Join(os.TempDir(), fmt.Sprintf("paxoskv-tests-ports-%d", os.Getuid()))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, err
	}
	for range groups {
		nextGroup.number++
		group := nextGroup.number % groups
		file, err := lock(filepath.Join(dir, strconv.Itoa(group)))
		if errors.Is(err, syscall.EWOULDBLOCK) {
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		if free := listenable(group, count); free != nil {
			return free, file, nil
		}
		_ = file.Close()
	}
	return nil, nil, errNoPorts
}

func lock(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// listenable returns the ports of a group, or nil if one of them is in use.
func listenable(group, count int) (free []int) {
	for i := range count {
		port := firstPort + group*groupPorts + i
		if probe(port) != nil {
			return nil
		}
		free = append(free, port)
	}
	return free
}

// probe binds a port as net.Listen does, and frees it. It excludes forks meanwhile, because the
// child process of a parallel test would keep the socket open until its exec.
func probe(port int) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(socket)
	if err := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return err
	}
	return syscall.Bind(socket, &syscall.SockaddrInet4{Addr: netip.MustParseAddr(hostAddress).As4(), Port: port})
}
