package api_test

import (
	"testing"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// TestMain gives the nodes of these tests an EPMD port of their own. Nothing listens there between
// tests, so an ephemeral port could be given to another program.
func TestMain(m *testing.M) { ports.RunWithPort(m, epmd.PortEnv) }
