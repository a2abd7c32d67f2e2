package client

import (
	"log"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Ergo must not print warnings about unread messages into a command's output.
func TestErgoWarningsAreDisabled(t *testing.T) {
	var said strings.Builder
	log.SetOutput(&said)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	c, err := Start(t.Context(), Options{Host: "127.0.0.1", Cookie: "secret", Patience: time.Second})
	require.NoError(t, err)
	defer c.Stop()
	pid, _, err := c.Listen(t.Context())
	require.NoError(t, err)
	p := c.node.ProcessByPid(pid)
	for err = nil; err == nil; {
		err = p.Send(pid, "unread")
	}
	require.Empty(t, said.String())
}
