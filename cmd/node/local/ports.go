package local

import (
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/paxoskv/paxoskv/internal/base/neterr"
)

// Nodes listen below the ephemeral port range. When a node dials a dead peer on an ephemeral port,
// the kernel may pick the same port as the source, which connects the node to itself.
const (
	firstPort = 20000
	lastPort  = 30000
)

// ErrNoPorts is returned if too few ports are free, or if the host cannot be bound.
var ErrNoPorts = errors.New("too few free ports")

// FreePorts returns count unused TCP ports on host. The search starts at an offset derived from
// seed, so concurrent launchers with different seeds, such as their process IDs, rarely collide.
// The ports are not reserved; a node reports an error if its port has been taken in the meantime.
func FreePorts(host string, count, seed int) ([]int, error) {
	var found []int
	for i := 0; i < lastPort-firstPort && len(found) < count; i++ {
		port := firstPort + (seed*64+i)%(lastPort-firstPort)
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if neterr.AddrInUse.Matches(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNoPorts, err)
		}
		l.Close()
		found = append(found, port)
	}
	if len(found) < count {
		return nil, fmt.Errorf("%w: need %d on %s, found %d", ErrNoPorts, count, host, len(found))
	}
	return found, nil
}
