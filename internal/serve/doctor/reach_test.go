package doctor_test

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// errNoMapper is the connection error if another service is using EPMD's port.
var errNoMapper = fmt.Errorf("%w: node1@h: %w: look up node1", dist.ErrNoLink, epmd.ErrProtocol)

func TestEPMDErrorsAreClassifiedAsUnmapped(t *testing.T) {
	closed := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	_, lookup := epmd.Lookup(t.Context(), fmt.Sprintf("127.0.0.1:%d", ports.One(t)), "node1")
	for _, err := range []error{errNoMapper, fmt.Errorf("%w: node1@h: %w", dist.ErrNoLink, lookup)} {
		reach := reachOf(err)
		require.Equal(t, doctor.Unmapped, reach, err)
	}
	reach := reachOf(fmt.Errorf("%w: node1@h: %w", dist.ErrNoLink, closed))
	require.Equal(t, doctor.Refused, reach)
}

func reachOf(err error) doctor.Reach {
	var n doctor.Node
	n.SetError(err)
	return n.Reach
}

// A peer chooses its own name and so controls part of an error's text. Only the error's type
// selects the finding.
func TestErrorTextDoesNotSelectFinding(t *testing.T) {
	for _, text := range []string{"peer: lookup x: no such host", epmd.ErrProtocol.Error()} {
		n := doctor.Node{Name: "a@h", Asked: true, Reach: doctor.Unmapped, Why: text, Err: errors.New(text)}
		found := doctor.Diagnose(doctor.Facts{Nodes: []doctor.Node{n}})
		requireTerms(t, found[len(found)-1].Text, "a@h | EPMD on h | not respond")
	}
}
