package app_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// A frame that exceeds the limit of its receiver closes the connection.
func TestCopyRespectsLoweredMaxFrame(t *testing.T) {
	const maxFrame, keys, valueBytes = 400 << 10, 100, 50_000
	limitedKind := kind{start: func(name string, port uint16, o node.Options) (node.Node, error) {
		_, n, err := dist.Start(context.Background(), name, o, dist.Options{Cookie: cookie, EPMD: dist.EPMD{Off: true}, MaxFrame: maxFrame,
			Listen: fmt.Sprint("127.0.0.1:", port), Silence: expect.Silence, Log: slog.New(slog.DiscardHandler)})
		return n, err
	}}
	source := rawKind.host(t, app.New(app.Options{Size: 1, InMemory: true}))
	kv := source.store(t)
	for i := range keys {
		_, err := kv.Put(apptest.Context(t), i, make([]byte, valueBytes))
		require.NoError(t, err)
	}
	standby := limitedKind.host(t, app.New(app.Options{Size: 1, InMemory: true, NoBootstrap: true, Standby: true}))
	source.connect(t, standby)
	expect.Eventually(t, "the standby has the data", func() bool {
		return bucket.OfNode(standby.Node).Driver.Capacity().Stored >= keys*valueBytes
	})
	require.Zero(t, standby.Env(dist.EnvKey).(*dist.Wire).Stats().Garbled, "connections that a long frame has closed")
}
