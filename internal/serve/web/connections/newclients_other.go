//go:build !linux

package connections

import (
	"context"
	"net"
)

// stopNewClients does nothing, so a client that connects just as the listener closes is reset.
func stopNewClients(context.Context, net.Listener) {}
