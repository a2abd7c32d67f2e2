package client_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/tests/support/leaks"
)

func TestStoppedClientsDoNotLeak(t *testing.T) {
	leaks.Check(t, func() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel() // this alone stops the server
		address := startServer(ctx, t)
		for i := range 3 {
			c, err := client.Start(ctx, client.Options{Host: fmt.Sprintf("127.0.0.%d", i+1), Cookie: "secret"})
			require.NoError(t, err)
			c.Wire.SetAddress(serverName, address)
			require.NoError(t, c.Connect(ctx, serverName))
			_, _, err = c.Listen(ctx)
			require.NoError(t, err)
			short, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
			_, err = c.Call(short, serverName, "absent", etf.Atom("ping"))
			cancel()
			require.ErrorIs(t, err, context.DeadlineExceeded)
			c.Stop()
		}
	})
}
