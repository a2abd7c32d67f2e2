package api_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// blockedWriter blocks until it is closed.
type blockedWriter chan struct{}

func (w blockedWriter) Write(p []byte) (int, error) {
	<-w
	return len(p), nil
}

func TestNodeServesWithBlockedLogger(t *testing.T) {
	t.Parallel()
	blocked := make(blockedWriter)
	defer close(blocked)
	address := fmt.Sprintf("127.0.0.1:%d", ports.Free(t, 1)[0])
	done := make(chan error, 1)
	go func() {
		ctx := context.Background()
		kv, err := paxoskv.Start(ctx, "blockedlog@127.0.0.1", paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Cookie("c"), paxoskv.NoEPMD(),
			paxoskv.Listen(address), paxoskv.Logger(slog.New(slog.NewTextHandler(blocked, nil))))
		if err == nil {
			_, err = kv.Put(ctx, "key", "value")
			_ = kv.Close()
		}
		done <- err
	}()
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(30 * time.Second):
		t.Fatal("the node waits for its log")
	}
}
