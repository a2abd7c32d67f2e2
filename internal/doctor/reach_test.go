package doctor_test

import (
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/doctor"
	"github.com/paxoskv/paxoskv/tests/ports"
)

// errNoMapper is how a connection fails if something else answers in the place of EPMD.
var errNoMapper = fmt.Errorf("%w: node1@h: %w: look up node1", dist.ErrNoLink, epmd.ErrProtocol)

func TestReachOfTheMapper(t *testing.T) {
	closed := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	_, lookup := epmd.Lookup(t.Context(), fmt.Sprintf("127.0.0.1:%d", ports.One(t)), "node1")
	for _, err := range []error{errNoMapper, fmt.Errorf("%w: node1@h: %w", dist.ErrNoLink, lookup)} {
		reach, _ := doctor.ReachOf(err)
		require.Equal(t, doctor.Unmapped, reach, err)
	}
	reach, _ := doctor.ReachOf(fmt.Errorf("%w: node1@h: %w", dist.ErrNoLink, closed))
	require.Equal(t, doctor.Refused, reach)
}
