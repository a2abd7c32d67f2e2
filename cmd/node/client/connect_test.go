package client_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"sync"
	"testing"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const serverName = "server@127.0.0.1"

// startServer starts a node that runs until ctx is done, and returns its address.
func startServer(ctx context.Context, t *testing.T) string { return startServerWith(ctx, t, nil) }

// startServerWith is startServer with TLS, unless secure is nil.
func startServerWith(ctx context.Context, t *testing.T, secure *tls.Config) string {
	server, _, err := dist.Start(ctx, serverName, node.Options{System: node.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: "secret", TLS: secure, EPMD: dist.EPMD{Off: true}, HandshakeTimeout: expect.Timeout,
			Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	return fmt.Sprintf("127.0.0.1:%d", server.Port())
}

// A call fails until ergo has registered the connection, which is later than the handshake.
func TestConnectWaitsForConnectionThatIsNotRegisteredYet(t *testing.T) {
	c, err := client.Start(t.Context(), client.Options{Host: "127.0.0.1", Cookie: "secret", Patience: expect.Timeout})
	require.NoError(t, err)
	defer c.Stop()
	c.Wire.SetAddress(serverName, startServer(t.Context(), t))

	ergoext.GlobalMu.Lock() // blocks the registration
	resume := sync.OnceFunc(ergoext.GlobalMu.Unlock)
	defer resume()
	require.NoError(t, c.Wire.Connect(serverName))
	expect.Eventually(t, "the handshake is complete", func() bool { return c.Reaches(serverName) })

	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, c.Connect(canceled, serverName), context.Canceled)
	resume()
	require.NoError(t, c.Connect(t.Context(), serverName))
}

// connect returns the result of connecting a new client to a server.
func connect(t *testing.T, address string, o client.Options) error {
	o.Host, o.Patience = "127.0.0.1", expect.Timeout
	c, err := client.Start(t.Context(), o)
	require.NoError(t, err)
	defer c.Stop()
	c.Wire.SetAddress(serverName, address)
	ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
	defer cancel()
	return c.Connect(ctx, serverName)
}

func TestClientTriesFormerCookies(t *testing.T) {
	address := startServer(t.Context(), t)
	require.ErrorIs(t, connect(t, address, client.Options{Cookie: "new"}), dist.ErrCookie)
	require.NoError(t, connect(t, address, client.Options{Cookie: "new", FormerCookies: []string{"oldest", "secret"}}))
}

func TestClientNeedsCertificateOfCluster(t *testing.T) {
	issue := func(authority certs.CA) *tls.Config {
		dir := authority.Issue(t.TempDir(), authority)
		secure, err := dist.LoadTLS(dir+"/cert.pem", dir+"/key.pem", dir+"/ca.pem")
		require.NoError(t, err)
		return secure
	}
	authority := certs.New(t)
	address := startServerWith(t.Context(), t, issue(authority))
	require.NoError(t, connect(t, address, client.Options{Cookie: "secret", TLS: issue(authority)}))
	require.Error(t, connect(t, address, client.Options{Cookie: "secret", TLS: issue(certs.New(t))}))
	require.Error(t, connect(t, address, client.Options{Cookie: "secret"}))
}
