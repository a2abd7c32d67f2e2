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
	h.serve(0, "kv@alpha", "--plaintext", "--size", "2")
	b := h.serve(1, "kv@beta", "--plaintext", "--size", "2", "--join", "kv@alpha")
	expect.Logged(t, b, "listening on all interfaces")
	h.healthy(1, 2, "kv@alpha")
	h.healthy(0, 2, "kv@beta")
}

func TestListenerBeyondLoopbackNeedsTLSOrPlaintext(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	h := newHosts(t, 1)
	h.know(0, "127.0.1.1 debian", "[0] alpha")
	for name, cause := range map[string]string{"kv@debian": "listens on all interfaces", "kv@alpha": "all traffic at alpha"} {
		p := h.serve(0, name)
		expect.Logged(t, p, "--plaintext")
		<-p.Exited
		require.Equal(t, 2, p.Cmd.ProcessState.ExitCode(), "a restart does not help")
		require.Contains(t, p.Logs.String(), cause)
	}
}

// A name that means the loopback keeps a node there, and the log says so.
func TestLoopbackHostnameIsLogged(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	h := newHosts(t, 2)
	h.know(0, "127.0.0.2 alpha")
	h.know(1, "[0] alpha")
	a := h.serve(0, "kv@alpha", "--size", "1")
	expect.Logged(t, a, "listening on loopback only")
	h.healthy(0, 1, "kv@alpha")
	local := h.serve(1, "kv@localhost", "--size", "1")
	h.healthy(1, 1, "kv@localhost")
	require.NotContains(t, local.Logs.String(), "listening on loopback only")
}

// The name of a node reaches DNS after the node has started, at first with an old address.
func TestNodeConnectsAfterLateDNSUpdate(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	h := newHosts(t, 2)
	a := h.serve(0, "kv@alpha", "--plaintext", "--size", "1", "--no-epmd", "--port", "9100")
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
		h.serve(i, "kv@"+host+".example", "--plaintext", "--discover", "dns://kv@all")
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
	a := h.serve(0, "kv@ALPHA", "--plaintext", "--size", "2", "--join", "kv@BETA,kv@alpha")
	h.serve(1, "kv@beta", "--plaintext", "--size", "2", "--join", "kv@alpha")
	h.healthy(1, 2, "kv@alpha")
	put := h.run(1, "put", "key", "value", "--at", "kv@alpha")
	<-put.Exited
	require.True(t, put.Cmd.ProcessState.Success(), put.Logs)
	require.NotContains(t, a.Logs.String(), "level=WARN")
}
