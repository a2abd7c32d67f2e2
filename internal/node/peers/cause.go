package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// errErgoHandshake is the error for a running peer on ergo's own network stack.
var errErgoHandshake = errors.New("the handshake is rejected, because the cookie, the TLS settings or the node's name differs")

// CauseOf classifies an error of Transport.Dial as status.Absent, status.Silent or status.Refused.
// It returns "" if the kind is unknown.
func CauseOf(err error) string {
	if errors.Is(err, errErgoHandshake) {
		return status.Refused
	}
	return dist.ReachOf(err).Cause()
}

// explainFailure finds out why an attempt to connect has failed within elapsed, because ergo
// returns the same error for every cause. A node that accepts TCP connections has rejected the
// handshake, unless the attempt has lasted long enough for a timeout.
func (t *ergoTransport) explainFailure(name string, elapsed time.Duration) error {
	if elapsed >= attemptOverdue {
		return fmt.Errorf("%s does not respond: %w", name, context.DeadlineExceeded)
	}
	route, err := t.node.Resolve(name)
	if err != nil {
		return fmt.Errorf("cannot find the port of %s: %w", name, err)
	}
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(route.Host, strconv.Itoa(int(route.Port))), attemptOverdue)
	if err != nil {
		return err
	}
	return errors.Join(errErgoHandshake, conn.Close())
}
