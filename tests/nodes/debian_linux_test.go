package nodes

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// Debian's /etc/hosts gives a machine's own name an address of the loopback. The others reach it
// at its real address anyway.
func TestNodesConnectDespiteDebianLoopbackHostname(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	h := newHosts(t, 2)
	h.know(0, "127.0.1.1 alpha", "[1] beta")
	h.know(1, "[0] alpha", "127.0.1.1 beta")
	h.run(0, "kv@alpha", "--size", "2", "--no-shell")
	b := h.run(1, "kv@beta", "--size", "2", "--no-shell", "--join", "kv@alpha")
	expect.Logged(t, b, "listening on all interfaces")
	h.healthy(1, 2, "kv@alpha")
	h.healthy(0, 2, "kv@beta")
}

// A name that means the loopback keeps a node there, and the log says so.
func TestLoopbackHostnameIsLogged(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	h := newHosts(t, 2)
	h.know(0, "127.0.0.2 alpha")
	h.know(1, "[0] alpha")
	a := h.run(0, "kv@alpha", "--size", "1", "--no-shell")
	expect.Logged(t, a, "listening on loopback only")
	h.healthy(0, 1, "kv@alpha")
	local := h.run(1, "kv@localhost", "--size", "1", "--no-shell")
	h.healthy(1, 1, "kv@localhost")
	require.NotContains(t, local.Logs.String(), "listening on loopback only")
}

// The name of a node reaches DNS after the node has started, at first with an old address.
func TestNodeConnectsAfterLateDNSUpdate(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	h := newHosts(t, 2)
	a := h.run(0, "kv@alpha", "--size", "1", "--no-shell", "--no-epmd", "--port", "9100")
	expect.Logged(t, a, "cannot listen")
	h.know(0, "192.0.2.7 alpha")
	expect.Logged(t, a, "192.0.2.7")
	h.know(0, "[0] alpha")
	h.know(1, "[0] alpha")
	h.healthy(1, 1, "kv@alpha:9100")
}

// Nodes are called by the names of their hosts, and DNS tells their addresses.
func TestNodesDiscoveredByDNSAddress(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	h := newHosts(t, 3)
	for i := range 3 {
		h.know(i, "[0] alpha.example all", "[1] beta.example all", "[2] gamma.example all")
	}
	for i, host := range []string{"alpha", "beta", "gamma"} {
		h.run(i, "kv@"+host+".example", "--discover", "dns://kv@all", "--no-shell")
	}
	h.healthy(0, 3, "kv@gamma.example")
}

// DNS does not tell ALPHA from alpha, so neither do nodes and commands.
func TestHostnamesAreCaseInsensitive(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	h := newHosts(t, 2)
	h.know(0, "[0] alpha", "[1] beta")
	h.know(1, "[0] alpha", "[1] beta")
	a := h.run(0, "kv@ALPHA", "--size", "2", "--join", "kv@BETA,kv@alpha", "--no-shell")
	h.run(1, "kv@beta", "--size", "2", "--join", "kv@alpha", "--no-shell")
	h.healthy(1, 2, "kv@alpha")
	put := h.run(1, "put", "key", "value", "--at", "kv@alpha")
	<-put.Exited
	require.True(t, put.Cmd.ProcessState.Success(), put.Logs)
	require.NotContains(t, a.Logs.String(), "level=WARN")
}
