package dist_test

import (
	"fmt"
	"log/slog"
	"net"
	"testing"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/ports"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"
)

// The test is not parallel, because a child process shares every socket between fork and exec.
func TestPortIsFreeWhenStopReturns(t *testing.T) {
	for name, stop := range map[string]func(*dist.Wire, node.Node){
		"Wire": func(w *dist.Wire, _ node.Node) { w.Stop() },
		"node": func(_ *dist.Wire, n node.Node) { n.Stop() },
	} {
		t.Run(name, func(t *testing.T) {
			address := fmt.Sprint("127.0.0.1:", ports.One(t))
			o := dist.Options{Cookie: "secret", Listen: address, EPMD: dist.EPMD{Off: true}, Log: slog.New(slog.DiscardHandler)}
			for range 500 { // Stop races with the goroutine that closes the listener
				w, n, err := dist.Start(t.Context(), "again@127.0.0.1", node.Options{}, o)
				require.NoError(t, err)
				stop(w, n)
				l, err := net.Listen("tcp", address)
				require.NoError(t, err)
				require.NoError(t, l.Close())
				n.Stop()
			}
		})
	}
}
